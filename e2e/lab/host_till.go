package lab

import (
	"cmp"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/theseusd/theseus/model"
)

//go:embed till.sh
var tillProgram string

// Till is an adopted service on every host of a Network, whose instances write to one database. A release works only on
// its own schema. Each host also has a socket unit for it, and a worker that requires it.
//
// Its commands write events, and wait at the gates prepare, drain, backup, migrate, copy, undo and undrain. A start waits at
// the gate first or others after a migration, and at the gate return after an undo.
type Till struct{ *Network }

// TillRelease describes a package of a Till.
type TillRelease struct {
	Schema, Patch int
	// Fault is "exits" for a build that exits at its start, "breaks" for one whose migration fails, or "converts" for
	// one that sets the schema itself.
	Fault string
	// Services replaces the manifest's unit and files, and Migrations replaces TillMigration.
	Services, Migrations string
}

// Version returns the version of the release.
func (r TillRelease) Version() string { return fmt.Sprintf("%d.0.%d", r.Schema, r.Patch) }

// TillMigration is the item of `migrations` that takes the database to the schema of its release.
const TillMigration = `
  - name: schema
    phase: offline
    run: $THESEUS_NEW/opt/till/till migrate
    check: $THESEUS_NEW/opt/till/till migrated
    undo: $THESEUS_NEW/opt/till/till undo "$THESEUS_BACKUP"
`

const tillManifest = `name: till
from: ">= 1.0"
user: root
timeout: 5m
probe-timeout: 1m
running-version: cat /run/$THESEUS_SERVICE/version
healthy: /opt/till/till healthy $THESEUS_SERVICE
prepare: /opt/till/till hook prepare
unprepare: /opt/till/till hook unprepare
drain: /opt/till/till hook drain
undrain: /opt/till/till hook undrain
backup: /opt/till/till backup "$THESEUS_BACKUP"
`

const tillInstall = `cp -r /share/till-1.0.0 /opt/till
cd /etc/systemd/system
printf '%s\n' [Install] WantedBy=multi-user.target [Unit] StartLimitIntervalSec=0 \
	[Service] RuntimeDirectory=till Restart=on-failure RestartSec=1 'ExecStart=/opt/till/till serve' >till.service
printf '%s\n' [Install] WantedBy=multi-user.target [Unit] StartLimitIntervalSec=0 Requires=till.service After=till.service \
	[Service] RuntimeDirectory=worker 'ExecStart=/opt/till/till work worker' >worker.service
printf '%s\n' [Install] WantedBy=sockets.target [Socket] ListenStream=127.0.0.1:7070 >till.socket
systemctl enable --quiet --now till.socket till worker
until [ -e /run/till/version ]; do sleep 0.05; done
theseus service adopt /share/till-1.0.0.zip --yes`

// InstallTill starts and adopts version 1.0.0. Call InstallEvents and SetUpTheseus first.
func (n *Network) InstallTill(ctx context.Context) (Till, error) {
	s := Till{n}
	const create = "cd /share; mkdir db; echo 1 >db/schema; echo return >next; touch db/rows acknowledged copied violations"
	if _, err := n.Hosts[0].Run(ctx, create); err != nil {
		return s, err
	}
	if _, err := s.Build(ctx, TillRelease{Schema: 1}); err != nil {
		return s, err
	}
	return s, n.Each(ctx, tillInstall)
}

// Build returns the path of a signed package on this machine.
func (s Till) Build(ctx context.Context, r TillRelease) (file string, err error) {
	name := "till-" + r.Version()
	if err := os.MkdirAll(s.shared(name), 0o755); err != nil {
		return "", err
	}
	services := cmp.Or(r.Services, "unit: till.service\nfiles: {/opt/till: RELEASE}")
	files := map[string]string{
		name + "/till":    tillProgram,
		name + "/release": fmt.Sprintf("VERSION=%s SCHEMA=%d FAULT=%s\n", r.Version(), r.Schema, r.Fault),
		name + ".yaml": tillManifest + strings.ReplaceAll(services, "RELEASE", name) +
			"\nmigrations:" + cmp.Or(r.Migrations, TillMigration),
	}
	for path, text := range files {
		if err := os.WriteFile(s.shared(path), []byte(text), 0o755); err != nil {
			return "", err
		}
	}
	const build = "theseus package build /share/%[1]s.yaml --version %[2]s --key packages.key -o /share/%[1]s.zip"
	_, err = s.Hosts[0].Run(ctx, fmt.Sprintf(build, name, r.Version()))
	return s.shared(name + ".zip"), err
}

// Judge returns the rules that the service has seen broken, and the acknowledged writes that its database lacks,
// unless they are in a copy that was given to Excuse.
func (s Till) Judge() error {
	var texts []string
	// A row is written before it is acknowledged, so the rows are read last.
	for _, name := range []string{"violations", "acknowledged", "db/rows", "copied"} {
		text, err := os.ReadFile(s.shared(name))
		if err != nil {
			return err
		}
		texts = append(texts, string(text))
	}
	var broken []error
	for _, line := range slices.Compact(slices.Sorted(strings.Lines(texts[0]))) {
		broken = append(broken, errors.New(strings.TrimSpace(line)))
	}
	stored := map[string]bool{}
	for row := range strings.Lines(texts[2] + texts[3]) {
		stored[row] = true
	}
	lost := 0
	for row := range strings.Lines(texts[1]) {
		if !stored[row] {
			lost++
		}
	}
	if lost > 0 {
		broken = append(broken, fmt.Errorf("%d acknowledged writes are lost", lost))
	}
	return errors.Join(broken...)
}

// Writes returns the number of acknowledged writes.
func (s Till) Writes() (int, error) {
	text, err := os.ReadFile(s.shared("acknowledged"))
	return strings.Count(string(text), "\n"), err
}

// Excuse accepts the loss of the writes that are in the copies of a rollback. Call it only after a request that has
// ignored writes, or for a writer that no host can see.
func (s Till) Excuse(ctx context.Context, copies []model.ServiceBackup) error {
	for _, c := range copies {
		i := slices.IndexFunc(s.Hosts, func(h *Host) bool { return h.Name == c.Member })
		if i < 0 {
			return fmt.Errorf("the copy %s is on the unknown host %q", c.Path, c.Member)
		}
		if _, err := s.Hosts[i].Run(ctx, "cat "+c.Path+"/rows >>/share/copied"); err != nil {
			return err
		}
	}
	return nil
}

// ForgetWrites excuses the loss of all writes so far, as when an operator has restored the data by hand.
func (s Till) ForgetWrites() error { return os.Truncate(s.shared("acknowledged"), 0) }

// tillServes is a script that succeeds if a host runs all units in the version $V, and holds none.
const tillServes = `[ "$(cat /run/till/version /run/worker/version | xargs)" = "$V $V" ]
systemctl --quiet is-active till.socket
! ls /etc/systemd/system/*.d/theseus-hold-* 2>/dev/null`

// AwaitServing waits until every host runs the service, its worker and its socket in a version, without a hold.
func (s Till) AwaitServing(ctx context.Context, version string) error {
	return s.awaitEach(ctx, "V="+version+"\n"+tillServes)
}
