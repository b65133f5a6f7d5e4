package deb

import (
	"regexp"
	"strings"
	"testing"
)

func TestCVEs_Spellings(t *testing.T) {
	const text = "fix_cve-2020-0001.patch (CVE-\n    2020-0002, CVE-2020-\n    0003) CVE-2020-000{4,\n 5} CVE-2020-{1234567} " +
		"CVE-2020-0001-2 CVE-2020-XXXX CVE-2020-123"
	const want = "CVE-2020-0001 CVE-2020-0002 CVE-2020-0003 CVE-2020-0004 CVE-2020-0005 CVE-2020-1234567"
	if got := strings.Join(CVEs([]Entry{{Text: text}}), " "); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func FuzzChangelog(f *testing.F) {
	f.Add("a (3) stable; urgency=low\n  * CVE-2020-{1234,5}\na (1) stable;\n")
	valid := regexp.MustCompile(`^CVE-\d{4}-\d{4,19}$`)
	f.Fuzz(func(t *testing.T, text string) {
		entries, _ := Between(ParseChangelog(text), "1", "3")
		for _, id := range CVEs(entries) {
			if !valid.MatchString(id) {
				t.Errorf("%q is not an id", id)
			}
		}
	})
}
