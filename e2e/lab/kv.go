package lab

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/theseusd/theseus/internal/lists"
	"github.com/theseusd/theseus/internal/localrun"
	"github.com/theseusd/theseus/model"
)

// KVBuild is a package of the example service.
type KVBuild struct {
	Version string
	Fault   string // see internal/kv/release.go
	// Fields replace or add top-level lines of the example's manifest, such as "rollback: never".
	// A field without a value is removed.
	Fields []string
}

// KVProgram builds the example service.
func (b *Builder) KVProgram(ctx context.Context) (path string, err error) {
	return b.Once("bin/kv/kv", func(path string) error {
		_, err := Output(ctx, b.Root(), nil, "go", "build", "-ldflags", "-s -w", "-o", path, "./examples/kv")
		return err
	})
}

// KVPackage returns the path of a signed package of the example service.
func (b *Builder) KVPackage(ctx context.Context, cli, key string, build KVBuild) (path string, err error) {
	program, err := b.KVProgram(ctx)
	if err != nil {
		return "", err
	}
	variant := sha256.Sum256(fmt.Append(nil, build, key))
	return b.Once(fmt.Sprintf("packages/kv-%s-%x.zip", build.Version, variant[:4]), func(path string) error {
		text, err := os.ReadFile(filepath.Join(b.Root(), "examples/kv/kv.yaml"))
		if err != nil {
			return err
		}
		for _, line := range build.Fields {
			field, value, _ := strings.Cut(line, ":")
			if text = regexp.MustCompile(`(?m)^`+field+`:.*\n`).ReplaceAll(text, nil); value != "" {
				text = append(text, line+"\n"...)
			}
		}
		dir := strings.TrimSuffix(path, ".zip")
		err = errors.Join(os.MkdirAll(dir+"/dist", 0o755), os.WriteFile(dir+"/kv.yaml", text, 0o644), os.Link(program, dir+"/dist/kv"),
			os.WriteFile(dir+"/dist/release", []byte(build.Version+" "+build.Fault), 0o644))
		if err != nil {
			return err
		}
		_, err = Output(ctx, dir, nil, cli, "package", "build", "kv.yaml", "--version", build.Version, "--key", key, "-o", path)
		return err
	})
}

// Root returns the directory that serves as the root of m's host for services.
func (m *Member) Root() string { return filepath.Join(m.Dir, "host") }

// WithServices is a Plan.Prepare for members that manage the services below their Root.
func WithServices(m *Member) error {
	m.Args = append(m.Args, "--service-root", m.Root())
	return os.MkdirAll(m.Root(), 0o755)
}

// KV is the example service, with one instance on the host of each member.
type KV struct {
	Hosts   []*KVHost
	cluster *Cluster
}

// KVHost is one instance.
type KVHost struct {
	*Member
	Address string
	env     []string
	port    *os.File
	dial    func(ctx context.Context, network, address string) (net.Conn, error) // nil: on this machine's network
}

// KV returns a client's view of instances that the caller runs on port 7001 of the hosts. The result can query the
// instances and put them under load, but not start or stop them.
func (n *Network) KV() *KV {
	kv := &KV{}
	for _, h := range n.Hosts {
		kv.Hosts = append(kv.Hosts, &KVHost{Member: &Member{Name: h.Name}, Address: h.IP + ":7001", dial: n.Dial})
	}
	return kv
}

// StartKV installs the example service on every host without Theseus, and waits until it is healthy. Close
// the result even if there is an error.
func (c *Cluster) StartKV(ctx context.Context, program, version string) (*KV, error) {
	kv := &KV{cluster: c}
	var peers []string
	for _, m := range c.Members {
		host, _, _ := strings.Cut(m.API, ":")
		h := &KVHost{Member: m, Address: host + ":7001"} // this port is free if the member has its own network namespace
		if len(m.Under) == 0 {
			port, err := localrun.ReservePort(host)
			if err != nil {
				return kv, err
			}
			h.Address, h.port = port.Name(), port
		}
		kv.Hosts, peers = append(kv.Hosts, h), append(peers, h.Address)
	}
	for _, h := range kv.Hosts {
		h.env = []string{"KV_ADDRESS=" + h.Address, "KV_PEERS=" + strings.Join(peers, ",")}
		dir := h.Root() + "/opt/kv"
		err := errors.Join(os.MkdirAll(dir, 0o755), os.MkdirAll(h.Root()+"/etc/theseus/services", 0o755),
			CopyFile(program, dir+"/kv"), os.WriteFile(dir+"/release", []byte(version), 0o644), h.SetFault(""), h.Supervise())
		if err != nil {
			return kv, err
		}
	}
	return kv, kv.AwaitHealthy(ctx)
}

// SetFault injects a fault into the manifest's commands on this host; "" clears it.
func (h *KVHost) SetFault(fault string) error {
	lines := slices.Clone(h.env)
	if fault != "" {
		lines = append(lines, "KV_FAULT="+fault)
	}
	file := h.Root() + "/etc/theseus/services/kv.env"
	return errors.Join(os.WriteFile(file+".new", []byte(strings.Join(lines, "\n")+"\n"), 0o644), os.Rename(file+".new", file))
}

// Supervise starts the supervisor of the instance, as a boot would.
func (h *KVHost) Supervise() error {
	log, err := os.OpenFile(filepath.Join(h.Dir, "kv.log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	defer log.Close()
	line := append(slices.Clone(h.Under), h.Root()+"/opt/kv/kv", "supervise")
	cmd := exec.Command(line[0], line[1:]...)
	cmd.Env, cmd.Stderr = append(slices.Clone(h.env), "THESEUS_ROOT="+h.Root()), log
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	if err := cmd.Start(); err != nil {
		return err
	}
	go cmd.Wait() // reaps it
	return nil
}

// Command runs a subcommand of the installed program, such as stop.
func (h *KVHost) Command(ctx context.Context, name string) error {
	_, err := Output(ctx, "", append(slices.Clone(h.env), "THESEUS_ROOT="+h.Root()), h.Root()+"/opt/kv/kv", name)
	return err
}

// PowerOff kills the member, the instance and its supervisor.
func (h *KVHost) PowerOff(ctx context.Context) error { return KillBelow(ctx, h.Name, h.Dir) }

// PowerOn starts the supervisor and the member.
func (h *KVHost) PowerOn() error { return errors.Join(h.Supervise(), h.Start()) }

// Ask sends a request to the instance. Any status but 200 is an error.
func (h *KVHost) Ask(ctx context.Context, method, path, body string) (string, error) {
	r, err := http.NewRequestWithContext(ctx, method, "http://"+h.Address+path, strings.NewReader(body))
	if err != nil {
		return "", err
	}
	r.Close = true
	answer, err := (&http.Transport{DialContext: h.dial}).RoundTrip(r)
	if err != nil {
		return "", err
	}
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	if err == nil && answer.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s %s on %s: %s", method, path, h.Name, text)
	}
	return strings.TrimSpace(string(text)), err
}

// AwaitHealthy waits until every instance says that it is healthy and not drained.
func (kv *KV) AwaitHealthy(ctx context.Context) error {
	return Until(ctx, "kv to be healthy", func() (bool, error) {
		for _, h := range kv.Hosts {
			for _, path := range []string{"/health", "/ready"} {
				if _, err := h.Ask(ctx, "GET", path, ""); err != nil {
					return false, err
				}
			}
		}
		return true, nil
	})
}

// Versions returns each instance's version, or "down", in host order.
func (kv *KV) Versions(ctx context.Context) (all []string) {
	for _, h := range kv.Hosts {
		version, err := h.Ask(ctx, "GET", "/version", "")
		if err != nil {
			version = "down"
		}
		all = append(all, version)
	}
	return all
}

// Leader waits for a leader and returns its host.
func (kv *KV) Leader(ctx context.Context) (leader *KVHost, err error) {
	err = Until(ctx, "an instance of kv to lead", func() (bool, error) {
		for _, leader = range kv.Hosts {
			if _, err := leader.Ask(ctx, "GET", "/leader", ""); err == nil {
				return true, nil
			}
		}
		return false, nil
	})
	return leader, err
}

// Adopt adopts the service on every host, and waits until every member reports all instances healthy.
func (kv *KV) Adopt(ctx context.Context, pkg, publicKey string) error {
	for _, h := range kv.Hosts {
		if _, err := kv.cluster.CLI(ctx, h.Member, "service", "adopt", pkg, "--trusted-key", publicKey, "--root", h.Root(), "--yes"); err != nil {
			return err
		}
	}
	return kv.cluster.AwaitService(ctx, "kv", len(kv.Hosts))
}

// AwaitService waits until every member shows a service as healthy on a number of hosts.
func (c *Cluster) AwaitService(ctx context.Context, name string, hosts int) error {
	return Until(ctx, "the members to report "+name, func() (bool, error) {
		for _, m := range c.Members {
			var s model.Service
			if err := c.Get(ctx, m, "/api/v3/services/"+name+"?consistent=true", &s); err != nil {
				return false, err
			}
			if healthy := lists.Without(s.Members, func(m model.ServiceMember) bool { return !m.Healthy }); len(healthy) != hosts {
				return false, fmt.Errorf("%s shows %+v", m.Name, s)
			}
		}
		return true, nil
	})
}

// Close kills every instance and supervisor.
func (kv *KV) Close(ctx context.Context) (err error) {
	for _, h := range kv.Hosts {
		if err = errors.Join(err, KillBelow(ctx, "kv on "+h.Name, h.Root())); h.port != nil {
			err = errors.Join(err, h.port.Close())
		}
	}
	return err
}

// KVLoad writes to the service continuously, and records when two instances are down.
type KVLoad struct {
	Acknowledged, Failed int
	TwoDown              []string // when two instances were down at once
	Stall                time.Duration

	kv   *KV
	keys []string
	stop context.CancelFunc
	done chan struct{}
}

// StartLoad starts a client that writes through the instances in turn, and skips those that
// are not ready, as a load balancer does.
func (kv *KV) StartLoad(ctx context.Context, pace time.Duration) *KVLoad {
	running, stop := context.WithCancel(ctx)
	l := &KVLoad{kv: kv, stop: stop, done: make(chan struct{})}
	go func() {
		defer close(l.done)
		run := time.Now().UnixNano()
		for n := 0; running.Err() == nil; n++ {
			l.write(ctx, kv.Hosts[n%len(kv.Hosts)], fmt.Sprint(run, "-", n))
			time.Sleep(pace)
		}
	}()
	return l
}

func (l *KVLoad) write(ctx context.Context, h *KVHost, key string) {
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	down := func(h *KVHost) bool {
		_, err := h.Ask(ctx, "GET", "/version", "")
		return errors.Is(err, syscall.ECONNREFUSED)
	}
	if _, err := h.Ask(ctx, "GET", "/ready", ""); err != nil {
		for _, other := range l.kv.Hosts {
			if other != h && down(h) && down(other) && down(h) {
				l.TwoDown = append(l.TwoDown, fmt.Sprintf("%s and %s at %s", h.Name, other.Name, model.Stamp(time.Now())))
			}
		}
		return
	}
	began := time.Now()
	_, err := h.Ask(ctx, "PUT", "/keys/"+key, key)
	if l.Stall = max(l.Stall, time.Since(began)); err != nil {
		l.Failed++
		return
	}
	l.keys = append(l.keys, key)
	l.Acknowledged++
}

// Stop ends the load. Its fields may be read afterwards.
func (l *KVLoad) Stop() {
	l.stop()
	<-l.done
}

// Lost returns an error if an acknowledged write is missing.
func (l *KVLoad) Lost(ctx context.Context) error {
	var all map[string]string
	err := Until(ctx, "kv to list its keys", func() (bool, error) {
		text, err := l.kv.Hosts[0].Ask(ctx, "GET", "/keys", "")
		if err == nil {
			err = json.Unmarshal([]byte(text), &all)
		}
		return err == nil, err
	})
	for _, key := range l.keys {
		if err == nil && all[key] != key {
			err = fmt.Errorf("the write of %s was acknowledged but lost", key)
		}
	}
	return err
}
