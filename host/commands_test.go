package host_test

import (
	"context"
	"os"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/adopt"
	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/hosttest"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/manifest"
)

func TestRun(t *testing.T) {
	t.Parallel()
	f, _ := adopted(t)
	f.write(f.root+records.EnvDir+"/app.env", "URL=here\nDB_PASSWORD='s3 cret'\nTHESEUS_SERVICE=other\n")
	next := f.stage("1.1.0",
		"check", `echo "$URL $DB_PASSWORD $THESEUS_MEMBER $THESEUS_SERVICE $THESEUS_VERSION $("$THESEUS_NEW/usr/bin/app")"; exit 1`,
		"backup", `echo data > "$THESEUS_BACKUP/dump"`)
	run := func(c manifest.Command) host.Result { return hosttest.Must(f.Host.Run(t.Context(), "app", next, c)) }

	if got, want := run(manifest.Check).Failure, "check failed (exit status 1): here *** n1 app 1.1.0 1.1.0"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	if got := run(manifest.Drain); !reflect.DeepEqual(got, host.Result{}) {
		t.Errorf("a missing command: %+v", got)
	}
	first, second := run(manifest.Backup), run(manifest.Backup)
	hosttest.Must(adopt.Release(t.Context(), f.root, "app"))
	if first.Backup == second.Backup || !disk.Exists(first.Backup+"/dump") || !disk.Exists(second.Backup+"/dump") {
		t.Errorf("backups: %+v, %+v", first, second)
	}
}

func TestRun_AsUser(t *testing.T) {
	t.Parallel()
	if os.Geteuid() != 0 {
		t.Skip("needs root")
	}
	f := installed(t)
	f.check(os.Chmod(f.root+"/..", 0o755))
	image := hosttest.Must(f.adopt(f.build("1.0.0", "user", "nobody", "backup", `id -un > "$THESEUS_BACKUP/user"`))).Image
	result := hosttest.Must(f.Host.Run(t.Context(), "app", image, manifest.Backup))
	f.wantText(f.read(result.Backup[len(f.root):]+"/user")+result.Failure, "nobody")
}

func TestProbe_Concurrent(t *testing.T) {
	t.Parallel()
	f, _ := adopted(t)
	meet := func(own string) string {
		return `cd "$THESEUS_ROOT"; touch ` + own + `; until [ -e a ] && [ -e b ] && [ -e c ]; do sleep 0.01; done; `
	}
	f.switchTo(f.stage("1.1.0", "healthy", meet("a")+"echo sick; exit 1", "leader", meet("b"), "running-version", meet("c")+"echo ' v1.1.0'; echo more"))
	want := host.Probe{Image: f.app().Image, Reason: "healthy failed (exit status 1): sick", Version: "v1.1.0", Leader: true,
		ClusterFrom: model.ClusterFromNowhere}
	if got := hosttest.Must(f.Probe(t.Context(), "app")); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestProbe_Deadline(t *testing.T) {
	t.Parallel()
	f, _ := adopted(t, "healthy", `test ! -e "$THESEUS_ROOT/hang" || sleep 600`)
	f.write(f.root+"/hang", "")
	ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	f.wantText(hosttest.Must(f.Probe(ctx, "app")).Reason, "healthy did not end within")
	_, err := f.Probe(t.Context(), "other")
	f.wantProblem(err, model.NotFound, "not adopted")
}

func TestRun_EmptyBackup(t *testing.T) {
	for command, fails := range map[string]bool{`: >"$THESEUS_BACKUP/dump"`: true, `: "$THESEUS_BACKUP_DIR"`: true, "true": false} {
		f, image := adopted(t, "backup", command)
		if r := hosttest.Must(f.Host.Run(t.Context(), "app", image, "backup")); r.Empty == fails || strings.Contains(r.Failure, "wrote no data") != fails {
			t.Errorf("%s: got %+v", command, r)
		}
	}
}

func TestRun_RankMustPrintInteger(t *testing.T) {
	for command, want := range map[string]host.Result{
		"echo ' -12'": {Rank: -12},
		"echo 1.5":    {Failure: `rank printed "1.5", which is not an integer: correct the manifest`},
		"true":        {Failure: `rank printed "", which is not an integer: correct the manifest`},
	} {
		f, image := adopted(t, "rank", command)
		if got := hosttest.Must(f.Host.Run(t.Context(), "app", image, manifest.Rank)); !reflect.DeepEqual(got, want) {
			t.Errorf("%s: got %+v, want %+v", command, got, want)
		}
	}
}
