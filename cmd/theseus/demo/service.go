package demo

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"golang.org/x/sync/errgroup"

	"github.com/theseusd/theseus/internal/kv/kvfile"
	"github.com/theseusd/theseus/internal/localrun"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/staging/pack"
)

const (
	badServiceNotes = `A faulty version of the example service: it exits at its start.
The first host is reverted, and the others are not touched. Then unstage this package.
`
	goodServiceNotes = `A version of the example service that works.
Each host is drained, switched and watched in turn, and the leader of kv hands over first.
Then a migration adds a catalog of products, while the service serves.
`
	// serviceMigration is added to the manifest of the example service.
	serviceMigration = `migrations:
  - name: catalog
    phase: migrate
    run: exec "$THESEUS_NEW/opt/kv/kv" add-catalog
    check: exec "$THESEUS_NEW/opt/kv/kv" has-catalog
`
)

// installService writes a build of the example service into dir. Its program is a copy of the daemon, which
// acts as the service under that name.
func installService(dir, daemon, release string) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	if err := localrun.CopyProgram(daemon, filepath.Join(dir, kvfile.Program)); err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(dir, "release"), []byte(release), 0o644)
}

// packService returns a bad and a good package of the example service.
func packService(ctx context.Context, dir string, r releaseOf) (packages []string, err error) {
	for _, p := range []struct{ name, version, fault, notes string }{{"bad", "1.0.1", "exits", badServiceNotes}, {"good", "1.1.0", "", goodServiceNotes}} {
		source, file := filepath.Join(dir, "kv-"+p.name), filepath.Join(dir, fmt.Sprintf("kv-%s-%s.zip", p.name, p.version))
		err := installService(filepath.Join(source, "dist"), r.daemon, p.version+" "+p.fault)
		if err == nil {
			text := fmt.Appendf(nil, "%s\n%s", kvfile.Manifest, serviceMigration)
			options := pack.Options{Text: text, Key: r.signer, Version: p.version, Notes: []byte(p.notes)}
			err = pack.BuildFile(ctx, file, filepath.Join(source, "kv.yaml"), options)
		}
		if err := errors.Join(err, os.RemoveAll(source)); err != nil {
			return nil, err
		}
		packages = append(packages, file)
	}
	return packages, nil
}

// startService runs version 1.0.0 of the example service on each member's host, and adopts it with a package.
func (c *cluster) startService(ctx context.Context, pkg, key string) error {
	var peers []string
	for _, m := range c.members {
		peers = append(peers, m.kv.Name())
	}
	for _, m := range c.members {
		if err := m.superviseService(peers); err != nil {
			return fmt.Errorf("start kv on %s: %w", m.name, err)
		}
	}
	var adopting errgroup.Group
	for _, m := range c.members {
		adopting.Go(func() error { return m.adoptService(ctx, pkg, key) })
	}
	if err := adopting.Wait(); err != nil {
		return err
	}
	return pollUntil(ctx, "every member to report kv as healthy", nil, func() error {
		all, err := c.api.Services(ctx)
		unhealthy := func(m model.ServiceMember) bool { return !m.Healthy }
		if err == nil && (len(all) == 0 || len(all[0].Members) < len(c.members) || slices.ContainsFunc(all[0].Members, unhealthy)) {
			err = fmt.Errorf("they report %+v", all)
		}
		return err
	})
}

func (m *member) superviseService(peers []string) error {
	env := []string{"KV_ADDRESS=" + m.kv.Name(), "KV_PEERS=" + strings.Join(peers, ",")}
	dir, envFile := m.root()+"/opt/kv", m.root()+"/etc/theseus/services/kv.env"
	if err := installService(dir, m.daemon(), "1.0.0"); err != nil {
		return err
	}
	err := errors.Join(os.MkdirAll(filepath.Dir(envFile), 0o755), os.WriteFile(envFile, []byte(strings.Join(env, "\n")+"\n"), 0o644))
	if err != nil {
		return err
	}
	log, err := os.Create(filepath.Join(m.dir, "kv.log"))
	if err != nil {
		return err
	}
	defer log.Close()
	cmd := exec.Command(filepath.Join(dir, kvfile.Program), "supervise")
	cmd.Env, cmd.Stderr = append(env, "THESEUS_ROOT="+m.root()), log
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	if err := cmd.Start(); err != nil {
		return err
	}
	go cmd.Wait() // reap the process
	return nil
}

// adoptService waits until the host's instance is healthy, and runs `theseus service adopt`.
func (m *member) adoptService(ctx context.Context, pkg, key string) error {
	err := pollUntil(ctx, "kv on "+m.name+" to be healthy", nil, func() error {
		return getOK(&http.Transport{DisableKeepAlives: true}, "http://"+m.kv.Name()+"/health")
	})
	if err != nil {
		return err
	}
	cmd := exec.CommandContext(ctx, "/proc/self/exe", "service", "adopt", pkg, "--trusted-key", key, "--root", m.root(), "--member", m.name, "--yes")
	cmd.Env = m.env()
	if out, err := cmd.CombinedOutput(); err != nil {
		return errors.Join(ctx.Err(), fmt.Errorf("adopt kv on %s: %w: %s", m.name, err, out))
	}
	return nil
}
