package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/internal/localrun"
)

// peers is a three-member etcd cluster with TLS on both ports and otherwise default settings.
type peers struct {
	program, version string
	urls             []string // client URLs, the leader's first
	running          []*exec.Cmd
	ports            []io.Closer
}

// startPeers builds etcd and starts three members below dir. Call stop even after an error.
func startPeers(ctx context.Context, dir string) (*peers, error) {
	p := &peers{program: filepath.Join(dir, "peers")}
	builder, err := lab.NewBuilder(dir)
	if err != nil {
		return p, err
	}
	source := filepath.Join(builder.Root(), "e2e", "bench", "peers")
	if _, err := lab.Output(ctx, source, nil, "go", "build", "-o", p.program, "."); err != nil {
		return p, fmt.Errorf("build etcd: %w", err)
	}
	version, err := lab.Output(ctx, source, nil, "go", "list", "-m", "-f", "{{.Version}}", "go.etcd.io/etcd/server/v3")
	if err != nil {
		return p, err
	}
	p.version = strings.TrimSpace(version)
	if err := p.start(dir); err != nil {
		return p, err
	}
	return p, p.order(ctx)
}

func (p *peers) start(dir string) error {
	var own, cluster []string // peer URLs
	for i := range members {
		var urls [2]string
		for j := range urls {
			port, err := localrun.ReservePort("127.0.0.1")
			if err != nil {
				return err
			}
			p.ports, urls[j] = append(p.ports, port), "https://"+port.Name()
		}
		p.urls, own = append(p.urls, urls[0]), append(own, urls[1])
		cluster = append(cluster, fmt.Sprintf("e%d=%s", i+1, urls[1]))
	}
	for i := range members {
		name := fmt.Sprintf("e%d", i+1)
		log, err := os.Create(filepath.Join(dir, name+".log"))
		if err != nil {
			return err
		}
		defer log.Close()
		cmd := exec.Command(p.program, "--name", name, "--data-dir", filepath.Join(dir, name), "--log-level", "warn",
			"--auto-tls", "--peer-auto-tls", "--initial-cluster", strings.Join(cluster, ","),
			"--listen-client-urls", p.urls[i], "--advertise-client-urls", p.urls[i],
			"--listen-peer-urls", own[i], "--initial-advertise-peer-urls", own[i])
		cmd.Stdout, cmd.Stderr = log, log
		if err := cmd.Start(); err != nil {
			return err
		}
		p.running = append(p.running, cmd)
	}
	return nil
}

// order puts the leader's URL first.
func (p *peers) order(ctx context.Context) error {
	out, err := lab.Output(ctx, "", nil, p.program, "leader-first", strings.Join(p.urls, ","))
	p.urls = strings.Fields(out)
	return err
}

// ask runs one round of a workload with etcd's own clients.
func (p *peers) ask(ctx context.Context, d *workload) error {
	at := p.urls[0]
	if d.viaFollower {
		at = p.urls[1]
	}
	out, err := lab.Output(ctx, "", nil, p.program, "load", "-endpoint", at,
		"-clients", fmt.Sprint(d.clients), "-for", peerTime.String(), fmt.Sprintf("-reads=%t", d.reads))
	if err != nil {
		return err
	}
	var reply struct {
		Took   []time.Duration // latency of each successful request
		Failed int
	}
	if err := json.Unmarshal([]byte(out), &reply); err != nil {
		return err
	}
	if len(reply.Took) == 0 || reply.Failed > 0 {
		return fmt.Errorf("%d requests to etcd succeeded, %d failed", len(reply.Took), reply.Failed)
	}
	d.etcdResult.rates = append(d.etcdResult.rates, float64(len(reply.Took))/peerTime.Seconds())
	d.etcdResult.took = append(d.etcdResult.took, reply.Took...)
	return nil
}

func (p *peers) stop() error {
	var errs []error
	for _, cmd := range p.running {
		errs = append(errs, cmd.Process.Kill())
		cmd.Wait()
	}
	for _, port := range p.ports {
		errs = append(errs, port.Close())
	}
	return errors.Join(errs...)
}
