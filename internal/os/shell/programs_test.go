package shell

import (
	"strings"
	"testing"
)

func TestPrograms_FoundInShellCommand(t *testing.T) {
	for line, want := range map[string]string{
		`A=b etcdclt health | grep -q "$(/usr/bin/id -u)"`:    "/usr/bin/id etcdclt grep",
		`exec sv stop app; "$THESEUS_NEW/app"; ./local`:       "sv",
		`ask() { curl "$1"; }; if ask x; then echo yes; fi`:   "curl echo",
		`command -v jq >/dev/null && jq . || [ -x /a ] && /a`: "",
		`PATH=/opt/bin:$PATH; tool`:                           "",
		`export PATH=/opt/bin; tool`:                          "",
		`. /etc/lib.sh; tool`:                                 "",
		`if broken`:                                           "",
	} {
		if got := strings.Join(Programs(line), " "); got != want {
			t.Errorf("%s: got %q, want %q", line, got, want)
		}
	}
}
