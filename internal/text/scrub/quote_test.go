package scrub

import "testing"

func TestWithoutQuotes(t *testing.T) {
	quote := Quote("ERROR: row «7»; ann")
	for text, want := range map[string]string{
		"run failed: " + quote + "; undo failed: " + quote: "run failed; undo failed",
		"run failed: " + quote[:12] + "...\nNext: retry":   "run failed\nNext: retry",
		"Cause:\n..." + quote[12:] + "; rolled back":       "Cause:\n; rolled back",
		"healthy failed: no answer":                        "healthy failed: no answer",
	} {
		if got := WithoutQuotes(text); got != want {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}
