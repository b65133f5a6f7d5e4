//go:build thorough

package e2e

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/theseusd/theseus/e2e/released"
)

// The root helper and the CLI of release 1.4 stay in use.
func TestRelease_WithholdWithOldHelper(t *testing.T) {
	t.Parallel()
	l := newReleasedHostLab(t, released.All[slices.IndexFunc(released.All, func(r released.Release) bool { return r.Level == 9 })])
	for _, h := range l.Hosts {
		l.replaceMember(h)
	}
	l.awaitAllFeatures()
	l.curl("/api/v3/hosts/withheld", "-H", "Content-Type: application/json", "-d", `{"package": "kv", "reason": "crashes"}`)
	l.publish(notesDeb("1.1.0", ""))
	l.theseus(0, patchNow)
	backup := strings.Fields(l.theseus(0, "backup create"))[1]
	l.theseus(0, "backup get "+backup+" "+filepath.Join(t.TempDir(), "backup")) // it verifies the file

	l.receipt()

	l.publish(kvDeb(t, "1.1.0", "exits", ""))
	wantWords(t, l.theseus(1, patchNow), "kv is withheld, but the root helper is too old")
	l.wantVersions("kv", everywhere("1.0.0"))
}
