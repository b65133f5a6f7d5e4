package lab

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// Team is an adopted service on every host of a Network. Its program is e2e/team. Several teams can share the hosts.
type Team struct {
	*Network
	Name, Port string
}

// TeamRelease describes a package of a Team.
type TeamRelease struct {
	Version string
	// Format is that of the data, on which alone the release works. Any but "" needs an outage.
	Format string
	// Fault is "exits" for a build that exits at its start, or "sick" for one that is never healthy.
	Fault string
	// Fills adds a backfill, which lasts until EndBackfill.
	Fills bool
}

const teamManifest = `name: NAME
unit: NAME.service
user: root
files: {/opt/NAME: dist}
timeout: 2m
probe-timeout: 1m
running-version: /opt/NAME/team version
healthy: /opt/NAME/team healthy
drain: /opt/NAME/team drain
undrain: /opt/NAME/team undrain
`

const teamConversion = `backup: cp /share/data/NAME/rows "$THESEUS_BACKUP"
migrations:
  - {name: convert, phase: offline, run: /opt/NAME/team convert, check: /opt/NAME/team converted}
`

const teamBackfill = `migrations:
  - {name: fill, phase: migrate, run: /opt/NAME/team fill, check: /opt/NAME/team filled}
`

const teamInstall = `cp -r /share/teams/%[1]s/dist /opt/%[1]s
printf '%%s\n' [Install] WantedBy=multi-user.target [Service] 'ExecStart=/opt/%[1]s/team serve' >/etc/systemd/system/%[1]s.service
systemctl enable --quiet --now %[1]s
until /opt/%[1]s/team healthy; do sleep 0.05; done
theseus service adopt /share/teams/%[1]s/1.0.0.zip --yes`

// TeamProgram builds the program of a Team.
func (b *Builder) TeamProgram(ctx context.Context) (path string, err error) {
	return b.Once("bin/team", func(path string) error {
		_, err := Output(ctx, b.Root(), append(os.Environ(), "CGO_ENABLED=0"), "go", "build", "-ldflags", "-s -w", "-o", path, "./e2e/team")
		return err
	})
}

func (t Team) source(file string) string { return t.shared(filepath.Join("teams", t.Name, file)) }
func (t Team) data(file string) string   { return t.shared(filepath.Join("data", t.Name, file)) }

// Install starts and adopts version 1.0.0 of a TeamProgram. Call SetUpTheseus first.
func (t Team) Install(ctx context.Context, program string) error {
	if err := errors.Join(os.MkdirAll(t.source("dist"), 0o755), os.MkdirAll(t.data(""), 0o755)); err != nil {
		return err
	}
	for _, empty := range []string{t.data("format"), t.data("rows"), t.shared("violations")} {
		if err := os.WriteFile(empty, nil, 0o644); err != nil {
			return err
		}
	}
	if err := os.Link(program, t.source("dist/team")); err != nil {
		return err
	}
	if _, err := t.Hosts[0].Run(ctx, "cp packages.key /share"); err != nil {
		return err
	}
	if _, err := t.Build(ctx, TeamRelease{Version: "1.0.0"}); err != nil {
		return err
	}
	return t.Each(ctx, fmt.Sprintf(teamInstall, t.Name))
}

// Build returns the path of a signed package. It needs no host.
func (t Team) Build(ctx context.Context, r TeamRelease) (file string, err error) {
	described, err := json.Marshal(map[string]string{"Name": t.Name, "Port": t.Port, "Version": r.Version, "Format": r.Format, "Fault": r.Fault})
	if err != nil {
		return "", err
	}
	manifest := teamManifest
	if r.Format != "" {
		manifest += teamConversion
	}
	if r.Fills {
		manifest += teamBackfill
	}
	if err := os.WriteFile(t.source("dist/release"), described, 0o644); err != nil {
		return "", err
	}
	if err := os.WriteFile(t.source("team.yaml"), []byte(strings.ReplaceAll(manifest, "NAME", t.Name)), 0o644); err != nil {
		return "", err
	}
	file = t.source(r.Version + ".zip")
	_, err = Output(ctx, t.source(""), nil, t.shared("bin/theseus"), "package", "build", "team.yaml",
		"--version", r.Version, "--key", t.shared("packages.key"), "-o", file)
	return file, err
}

// Filling reports whether the backfill has begun.
func (t Team) Filling() bool {
	_, err := os.Stat(t.data("filling"))
	return err == nil
}

// EndBackfill lets the backfill end.
func (t Team) EndBackfill() error { return os.WriteFile(t.data("may-end"), nil, 0o644) }

// AwaitServing waits until every host runs a version, and is not drained.
func (t Team) AwaitServing(ctx context.Context, version string) error {
	return t.awaitEach(ctx, fmt.Sprintf(`[ "$(/opt/%[1]s/team version)" = %[2]s ]; [ ! -e /var/lib/%[1]s.drained ]`, t.Name, version))
}

// TeamWrites is what the client of a Team has seen.
type TeamWrites struct {
	Acknowledged []string
	Refused      int // writes that no instance took
}

// Write sends a write every 50 ms until ctx ends. Like a balancer, it tries one instance after the other.
func (t Team) Write(ctx context.Context) (seen TeamWrites) {
	client := &http.Client{Timeout: 5 * time.Second, Transport: &http.Transport{DialContext: t.Dial}}
	defer client.CloseIdleConnections()
	for n := 0; ctx.Err() == nil; n++ {
		if row := fmt.Sprint(n); t.offer(client, n, row) {
			seen.Acknowledged = append(seen.Acknowledged, row)
		} else {
			seen.Refused++
		}
		time.Sleep(50 * time.Millisecond)
	}
	return seen
}

// offer reports whether an instance has taken the row. It begins with the host first.
func (t Team) offer(client *http.Client, first int, row string) bool {
	for i := range t.Hosts {
		host := t.Hosts[(first+i)%len(t.Hosts)]
		answer, err := client.Post("http://"+host.IP+":"+t.Port+"/write?"+row, "", nil)
		if err != nil {
			continue
		}
		io.Copy(io.Discard, answer.Body) // so that the connection is reused
		answer.Body.Close()
		if answer.StatusCode == http.StatusOK {
			return true
		}
	}
	return false
}

// CheckKept fails if no write was acknowledged, or if the data lacks one.
func (t Team) CheckKept(seen TeamWrites) error {
	rows, err := os.ReadFile(t.data("rows"))
	if err != nil {
		return err
	}
	if len(seen.Acknowledged) == 0 {
		return fmt.Errorf("%s acknowledged no write", t.Name)
	}
	stored := map[string]bool{}
	for row := range strings.FieldsSeq(string(rows)) {
		stored[row] = true
	}
	for _, row := range seen.Acknowledged {
		if !stored[row] {
			return fmt.Errorf("%s has lost the write %s", t.Name, row)
		}
	}
	return nil
}

// CheckTeams returns the rules that the programs of all teams have seen broken.
func (n *Network) CheckTeams() error {
	text, err := os.ReadFile(n.shared("violations"))
	if len(text) > 0 {
		return errors.New(strings.TrimSpace(string(text)))
	}
	return err
}
