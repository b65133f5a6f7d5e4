package shellword

import (
	"os/exec"
	"testing"
)

func TestQuote_OneArgument(t *testing.T) {
	for text, quoted := range map[string]bool{
		"/opt/theseus/bin/theseusd": false, "cap_net_raw,cap_net_admin=ep": false,
		"": true, "a b": true, "it's": true, "$HOME": true, "~/a": true, "*": true, "a;b": true, "a\nb": true,
		`a\x2db.service`: true, "=ep": true, "zürich": true,
	} {
		word := Quote(text)
		out, err := exec.Command("sh", "-c", "printf '[%s]' "+word).Output()
		if err != nil || string(out) != "["+text+"]" || (word != text) != quoted {
			t.Errorf("%q becomes %s, which sh reads as %s, %v", text, word, out, err)
		}
	}
}

func TestJoin_NotInterpretedByShell(t *testing.T) {
	const text = `it's $(id) "x" *`
	out, err := exec.Command("sh", "-c", "printf '[%s]' "+Join(text, "", "a")).Output()
	if err != nil || string(out) != "["+text+"][][a]" {
		t.Errorf("got %s, %v", out, err)
	}
}
