//go:build thorough

package e2e

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/theseusd/theseus/e2e/released"
	"github.com/theseusd/theseus/model"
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

// Release 1.4 leaves a failed, an undone and a baking patch.
func TestRelease_BarredVersionsAndBake(t *testing.T) {
	t.Parallel()
	l := newReleasedHostLab(t, released.All[slices.IndexFunc(released.All, func(r released.Release) bool { return r.Level == 9 })])
	l.publish(toolDeb("1"))
	l.onEach(`apt-get update -qq; apt-get install -y -qq tool; theseus host enable --undo`)
	n3 := l.Hosts[2]
	l.on(n3, `theseus host enable --undo=false; echo 'healthy: dpkg-query --show tool | grep 1' >> /etc/theseus/host.yaml`)
	l.publish(toolDeb("2"))
	l.theseus(1, patchNow+" --on n3 --health-wait 5s")
	l.on(n3, "sed -i /^healthy/d /etc/theseus/host.yaml")
	l.theseus(0, "run stop")
	l.onEach("apt-mark hold tool")
	l.publish(kvDeb(t, "1.0.1", "exits", ""))
	l.theseus(7, patchNow+" --on n2")
	l.onEach("apt-mark hold kv")
	l.publish(notesDeb("1.1.0", ""))
	l.curl("/api/v3/hosts/patch", "-H", "Content-Type: application/json",
		"-d", `{"on": "n1,n3", "first": "n1", "bake": "72h", "probation": "1s"}`)
	baking := l.awaitNewestRun(model.RunBaking)

	for _, h := range l.Hosts {
		l.replaceHelper(h)
		l.replaceMember(h)
	}
	l.awaitAllFeatures()
	l.wantWithheld("kv", "tool")
	l.awaitNewestRun(model.RunBaking)
	l.onEach("apt-mark unhold kv tool")
	wantWords(t, l.on(l.Hosts[0], "theseus host patch --dry-run --on n2 -o table"), "1 package", "withheld")
	l.on(l.Hosts[0], "theseus run undo --yes --probation 1s "+baking)
	l.wantVersions("notes", everywhere("1.0.0"))
	l.wantWithheld("kv", "notes", "tool")
	l.receipt()
	backup := strings.Fields(l.theseus(0, "backup create"))[1]
	l.theseus(0, "backup get "+backup+" "+filepath.Join(t.TempDir(), "backup"))
}
