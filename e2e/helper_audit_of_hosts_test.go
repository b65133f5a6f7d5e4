package e2e

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"slices"
	"testing"

	"github.com/theseusd/theseus/model"
)

// checkAudit follows the manual after the other steps of TestHosts_PatchAndMaintain have made a history.
func checkAudit(t *testing.T, l hostLab) {
	const entry = "notes (%s) stable; urgency=medium\n\n  * Fix %s.\n\n -- Nobody <nobody@example.com>  Mon, 05 Jan 2026 12:00:00 +0000\n\n"
	var changelog bytes.Buffer
	w := gzip.NewWriter(&changelog)
	fmt.Fprintf(w, entry+entry, "1.4.0", "CVE-2026-1234", "1.3.0", "CVE-2025-1111")
	check(t, w.Close())
	notes := notesDeb("1.4.0", "")
	notes.Files["/usr/share/doc/notes/changelog.gz"] = changelog.String()
	l.publish(notes)
	l.theseus(0, "host patch --dry-run") // n3 reads the ids now, and not in a few minutes
	l.on(l.Hosts[2], "apt-mark hold notes")
	l.theseus(0, patchNow)
	awaitAnswer(l, "/api/v3/hosts/report?cve=CVE-2026-1234", func(r model.HostReport) bool { return len(r.Hosts[2].Pending) == 1 })
	for _, step := range []string{"1", "2", "3", "4"} {
		l.walk(auditWalk, step)
	}

	var got []string
	r := must[model.HostReport](t)(askHosts[model.HostReport](l, "/api/v3/hosts/report?on=n2"))
	for _, c := range slices.Backward(r.Hosts[0].Changes) {
		if c.Failure == "" { // the broken update has reached one host
			got = append(got, fmt.Sprint(c.Kind, " by ", c.By, ", rebooted: ", c.Booted != ""))
		}
	}
	const plain = "patch by admin, rebooted: false"
	want := []string{plain, "patch by admin, rebooted: true", plain, "patch by the schedule of admin, rebooted: false", plain}
	if !slices.Equal(got, want) {
		t.Errorf("the history of n2 is %q, want %q", got, want)
	}
	wantWords(t, l.theseus(0, "run receipt "+r.Hosts[0].Changes[0].Run), "verified", "CVE-2026-1234")
	wantWords(t, l.theseus(0, "host report --cve CVE-2025-1111"), "no recorded update")
	wantWords(t, l.theseus(2, "host report --since 1/2/2026"), "may be 2026-02-01 or 2026-01-02")
	wantWords(t, l.theseus(3, "host history n9"), "there is no host")
	wantWords(t, l.theseus(2, "host retention --days 40"), "--drop")
	wantWords(t, l.theseus(0, "host retention --days 800"), "800 days", "of 256 MiB")
	wantWords(t, l.theseus(0, "host list --quick"), "LISTS", "n3")
	l.on(l.Hosts[2], "apt-mark unhold notes; apt-get install -y -qq notes")
}
