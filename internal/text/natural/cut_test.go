package natural

import "testing"

func TestCutAndFit(t *testing.T) {
	for _, c := range []struct{ text, cut, fit string }{
		{"abcde", "abcde", "abcde"},
		{"abcdef", "abcde...", "ab..."},
		{"aäbäc", "aäb...", "a..."},
	} {
		if cut, fit := Cut(c.text, 5), Fit(c.text, 5); cut != c.cut || fit != c.fit {
			t.Errorf("%q gives %q and %q, want %q and %q", c.text, cut, fit, c.cut, c.fit)
		}
	}
}
