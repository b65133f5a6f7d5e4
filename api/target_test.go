package api

import (
	"net/http"
	"strings"
	"testing"

	"github.com/theseusd/theseus/model/target"
)

func TestUpgradeHeader_Malformed(t *testing.T) {
	m := readyMember(t)
	for _, route := range []string{"POST run", "DELETE run", "DELETE stage", "POST pause", "POST resume", "POST rollback", "POST complete"} {
		method, path, _ := strings.Cut(route, " ")
		for _, name := range []string{"", "1.1.0", "sha256:ab"} {
			w := m.do(method, "/api/v3/system/upgrade/"+path, "", target.Header, name)
			if w.Code != http.StatusBadRequest || !strings.Contains(w.Body.String(), target.Header) {
				t.Errorf("%s for %q: %d %s", route, name, w.Code, w.Body)
			}
		}
	}
}
