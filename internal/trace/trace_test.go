package trace

import (
	"strings"
	"testing"
)

const (
	trace = "0af7651916cd43dd8448eb211c80319c"
	sent  = "00-" + trace + "-b7ad6b7169203331-01"
)

func TestBegin_ContinuesTrace(t *testing.T) {
	for _, header := range []string{sent, "01" + sent[2:], "01" + sent[2:] + "-more"} {
		p := Begin(header)
		if p.Trace() != trace || p.Span() == "b7ad6b7169203331" || p.String() != "00-"+trace+"-"+p.Span()+"-01" {
			t.Errorf("Begin(%s) = %s", header, p)
		}
	}
}

func TestBegin_InvalidHeader(t *testing.T) {
	seen := map[string]bool{trace: true}
	for _, header := range []string{"", "00", strings.ToUpper(sent), "ff" + sent[2:], sent + "-more", "01" + sent[2:] + "more", strings.Replace(sent, "-", "0", 1),
		strings.Replace(sent, trace, strings.Repeat("0", 32), 1), strings.Replace(sent, "b7ad6b7169203331", strings.Repeat("0", 16), 1),
		strings.Replace(sent, "0af", "0ag", 1), strings.Replace(sent, trace+"-", trace[:31]+"-0", 1)} {
		p := Begin(header)
		if seen[p.Trace()] || len(p.String()) != len(sent) || !strings.HasSuffix(p.String(), "-00") {
			t.Errorf("Begin(%q) = %s", header, p)
		}
		if again, ok := parse(p.String()); !ok || again != p {
			t.Errorf("%s is read as %s", p, again)
		}
		seen[p.Trace()] = true
	}
}
