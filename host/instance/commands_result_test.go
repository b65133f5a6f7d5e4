package instance

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/host/hosttest"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/internal/os/shell"
	"github.com/theseusd/theseus/internal/testrig/fakehost"
	"github.com/theseusd/theseus/model/manifest"
)

func TestRun_Canceled(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		hosttest.FakeAdoption(h)
		hosttest.EditJSON(h, hosttest.NewTree+".json", func(t *records.Tree) { t.Manifest.Commands[manifest.Prepare] = "true" })
		ctx, cancel := context.WithCancel(h.Context())
		cancel()
		_, err := Run(ctx, hosttest.WholeHost, "app", hosttest.NewImage, manifest.Prepare)
		h.Fails(err, "canceled")
	})
}

func TestRunningVersion_MasksOtherOutput(t *testing.T) {
	m := manifest.Service{ProbeTimeout: time.Hour, Commands: map[manifest.Command]string{manifest.RunningVersion: "echo bad $PASSWORD"}}
	if got := hosttest.Must(Runner{env: shell.Env{"PASSWORD=hunter2secret"}}.runningVersion(t.Context(), m)); !strings.HasPrefix(got, "bad") || strings.Contains(got, "hunter2") {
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
