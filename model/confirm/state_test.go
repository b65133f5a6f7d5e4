package confirm

import (
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
)

func TestParse_Malformed(t *testing.T) {
	long := "user/" + strings.Repeat("a", Limit) + "=none"
	for _, text := range []string{"", "=", "user=a", "user/ann", "user/ann=", "nosuch/a=b", "user/%zz=none", long} {
		if _, err := Parse(text); model.KindOf(err) != model.Malformed {
			t.Errorf("%.40q: %v", text, err)
		}
	}
}

func FuzzParse(f *testing.F) {
	f.Add(Of(Withheld, "libc6=2:2.36-9+deb12u1", 1).String())
	f.Add(Of(Profiles, "a/b\nü", 1).String())
	f.Add("schedule/=none")
	f.Fuzz(func(t *testing.T, text string) {
		s, err := Parse(text)
		if err != nil {
			return
		}
		if again, err := Parse(s.String()); err != nil || again != s {
			t.Errorf("%+v became %+v, %v", s, again, err)
		}
	})
}
