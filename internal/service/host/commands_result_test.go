package host

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/internal/service/host/internal/fakehost"
	"github.com/theseusd/theseus/internal/service/host/shell"
	"github.com/theseusd/theseus/internal/service/manifest"
)

func TestRun_BackupOrCancellation(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		fakeAdoption(h)
		fakehost.Equal(h, must(wholeHost.Run(h.Context(), "app", newImage, manifest.Backup)), Result{})
		editJSON(h, newTree+".json", func(t *treeRecord) { t.Manifest.Commands[manifest.Backup] = "cd $THESEUS_BACKUP && echo >a && : >b" })
		got := must(wholeHost.Run(h.Context(), "app", newImage, manifest.Backup))
		fakehost.Equal(h, got, Result{Backup: got.Backup})
		ctx, cancel := context.WithCancel(h.Context())
		cancel()
		_, err := wholeHost.Run(ctx, "app", newImage, manifest.Backup)
		h.Fails(err, "canceled")
	})
}

func TestRunningVersion_MasksOtherOutput(t *testing.T) {
	m := manifest.Service{ProbeTimeout: time.Hour, Commands: map[manifest.Command]string{manifest.RunningVersion: "echo bad $PASSWORD"}}
	if got := must(runner{env: shell.Env{"PASSWORD=hunter2secret"}}.runningVersion(t.Context(), m)); !strings.HasPrefix(got, "bad") || strings.Contains(got, "hunter2") {
		t.Errorf("got %q", got)
	}
}

func TestExpand_KeepsUnpairedQuotes(t *testing.T) {
	for _, word := range []string{`"`, `"a`, "aba"} {
		if got := expand([]string{"$A"}, func(string) string { return word }); !slices.Equal(got, []string{word}) {
			t.Errorf("%s: got %q", word, got)
		}
	}
}

func TestCompareProbes_RetriesAfterElection(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		current := manifest.Service{ProbeTimeout: time.Hour, FailureThreshold: 2}
		next := current
		next.Commands = map[manifest.Command]string{manifest.Healthy: "echo asked >>/calls; test -e /asked || ! : >/asked"}
		h.Check(runner{}.compareProbes(h.Context(), current, next))
		h.Check(runner{}.compareProbes(h.Context(), next, next)) // equal commands are not run
		fakehost.Equal(h, h.Calls(), "asked, asked")
		h.Files("-/asked")
		next.FailureThreshold = 1
		_, err := adopter{Plan: Plan{Manifest: next}, healthy: true}.probeAgain(h.Context())
		h.Fails(err, "healthy failed")
	})
}
