package kv

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/theseusd/theseus/internal/kv/kvfile"
	"github.com/theseusd/theseus/internal/localrun"
	"github.com/theseusd/theseus/model/manifest"
)

// TestMain runs the kv program instead of the tests if the test binary is named kv.
func TestMain(m *testing.M) {
	if filepath.Base(os.Args[0]) == "kv" {
		Main()
		return
	}
	os.Exit(m.Run())
}

func check(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

func eventually(t *testing.T, attempt func() error) {
	t.Helper()
	for deadline := time.Now().Add(2 * time.Minute); ; time.Sleep(50 * time.Millisecond) {
		if err := attempt(); err == nil || time.Now().After(deadline) {
			check(t, err)
			return
		}
	}
}

// host is a root directory with an installed and supervised instance.
type host struct {
	t             *testing.T
	root, address string
	env           []string
	commands      map[manifest.Command]string
}

func startHosts(t *testing.T, n int) []host {
	text, err := os.ReadFile("kvfile/kv.yaml")
	check(t, err)
	source, err := manifest.ParseSource(text, "")
	check(t, err)
	self, err := os.Executable()
	check(t, err)
	program, err := os.ReadFile(self)
	check(t, err)
	var peers []string
	for i := range n {
		port, err := localrun.ReservePort(fmt.Sprintf("127.28.1.%d", i+1))
		check(t, err)
		t.Cleanup(func() { port.Close() })
		peers = append(peers, port.Name())
	}
	var hosts []host
	for _, address := range peers {
		h := host{t: t, root: filepath.Join(t.TempDir(), "a root"), address: address, commands: source.Services[0].Commands}
		h.env = []string{"THESEUS_ROOT=" + h.root, "THESEUS_NEW=" + h.root, "THESEUS_BACKUP=" + h.root, "KV_ADDRESS=" + address, "KV_PEERS=" + strings.Join(peers, ",")}
		check(t, os.MkdirAll(h.root+"/opt/kv", 0o755), os.WriteFile(h.root+"/opt/kv/kv", program, 0o755))
		h.install("1.0.0")
		h.supervise()
		hosts = append(hosts, h)
	}
	for _, h := range hosts {
		h.await(manifest.Healthy)
	}
	return hosts
}

func (h host) install(release string) {
	check(h.t, os.WriteFile(h.root+"/opt/kv/release", []byte(release), 0o644))
}

func (h host) supervise() {
	var output bytes.Buffer
	cmd := exec.Command(h.root+"/opt/kv/kv", "supervise")
	cmd.Env, cmd.Stderr = h.env, &output
	check(h.t, cmd.Start())
	h.t.Cleanup(func() {
		if err := errors.Join(cmd.Process.Signal(syscall.SIGTERM), cmd.Wait()); err != nil || h.t.Failed() {
			h.t.Errorf("supervisor of %s: %v\n%s", h.address, err, &output)
		}
	})
}

// output runs a command of the manifest.
func (h host) output(ctx context.Context, c manifest.Command) (string, error) {
	cmd := exec.CommandContext(ctx, "/bin/sh", "-c", h.commands[c])
	cmd.Env = h.env
	out, err := cmd.CombinedOutput()
	if err != nil {
		err = fmt.Errorf("%s on %s: %w: %s", c, h.address, err, out)
	}
	return strings.TrimSpace(string(out)), err
}

func (h host) run(c manifest.Command) error {
	_, err := h.output(h.t.Context(), c)
	return err
}

func (h host) await(c manifest.Command) {
	h.t.Helper()
	eventually(h.t, func() error { return h.run(c) })
}

func (h host) wantFailure(c manifest.Command, want string) {
	h.t.Helper()
	if err := h.run(c); err == nil || !strings.Contains(err.Error(), want) {
		h.t.Errorf("%s: got %v, want %s", c, err, want)
	}
}

func (h host) wantVersion(want string) {
	h.t.Helper()
	if got, err := h.output(h.t.Context(), manifest.RunningVersion); got != want {
		h.t.Errorf("version %q, want %s: %v", got, want, err)
	}
}

// writeThrough writes through all hosts in turn. The returned function stops the writes and returns the
// acknowledged keys.
func writeThrough(t *testing.T, hosts []host) func() []string {
	ctx, cancel := context.WithCancel(t.Context())
	var acknowledged []string
	var writer sync.WaitGroup
	writer.Go(func() {
		for i := 0; ctx.Err() == nil || len(acknowledged) == 0 && t.Context().Err() == nil; i++ {
			key := strconv.Itoa(i)
			if _, err := callInstance(http.MethodPut, hosts[i%len(hosts)].address, "/keys/"+key, key); err == nil {
				acknowledged = append(acknowledged, key)
			}
			time.Sleep(10 * time.Millisecond)
		}
	})
	return func() []string { cancel(); writer.Wait(); return acknowledged }
}

func TestRollingUpgrade(t *testing.T) {
	hosts := startHosts(t, 3)
	finish := writeThrough(t, hosts)
	for i, h := range hosts {
		h.await(manifest.SafeToStop)
		check(t, h.run(manifest.Check), h.run(manifest.Drain))
		h.await(manifest.HandOver)
		check(t, h.run(manifest.Stop), h.run(manifest.Stop))
		hosts[(i+1)%3].wantFailure(manifest.SafeToStop, "would remain healthy")
		h.install("1.1.0")
		check(t, h.run(manifest.Start), h.run(manifest.Start))
		h.await(manifest.Healthy)
		h.wantVersion("1.1.0")
		if text, _ := callInstance(http.MethodGet, h.address, "/ready", ""); text != "drained" {
			t.Errorf("/ready after the restart: %q", text)
		}
		check(t, h.run(manifest.Undrain), h.run(manifest.Undrain))
		eventually(t, func() error { _, err := callInstance(http.MethodGet, h.address, "/ready", ""); return err })
	}
	acknowledged := finish()

	// With all instances stopped, only the journals have the writes.
	for _, c := range []manifest.Command{manifest.Stop, manifest.Start} {
		for _, h := range hosts {
			check(t, h.run(c))
		}
	}
	hosts[0].await(manifest.Backup)
	text, err := os.ReadFile(hosts[0].root + "/kv.json")
	var values map[string]string
	check(t, err, json.Unmarshal(text, &values))
	for _, key := range acknowledged {
		if values[key] != key {
			t.Errorf("the acknowledged write %s is lost", key)
		}
	}
	eventually(t, func() error {
		leaders := 0
		for _, h := range hosts {
			if h.run(manifest.Leader) == nil {
				leaders++
			}
		}
		if leaders != 1 {
			return fmt.Errorf("%d leaders", leaders)
		}
		return nil
	})
}

func TestInjectedFaults_TakeEffect(t *testing.T) {
	h := startHosts(t, 1)[0]
	h.install("1.0.0 drain-fails")
	h.wantFailure(manifest.Drain, "drain-fails")

	h.install("1.0.0 stop-hangs")
	ctx, cancel := context.WithTimeout(t.Context(), 300*time.Millisecond)
	defer cancel()
	if _, err := h.output(ctx, manifest.Stop); err == nil || ctx.Err() == nil {
		t.Errorf("stop did not hang: %v", err)
	}
	h.wantVersion("1.0.0")

	restart := func(release string) error {
		h.install(release)
		return errors.Join(h.run(manifest.Stop), h.run(manifest.Start))
	}
	awaitSick := func() {
		eventually(t, func() error {
			if err := h.run(manifest.Healthy); err == nil || !strings.Contains(err.Error(), "has the fault") {
				return fmt.Errorf("not sick: %v", err)
			}
			return nil
		})
	}
	if err := restart("1.1.0 exits"); err == nil || !strings.Contains(err.Error(), "ended before it listened") {
		t.Errorf("got %v", err)
	}
	check(t, restart("1.1.0 wrong-version"))
	h.wantVersion("0.0.1")
	check(t, restart("1.1.0 never-healthy"))
	awaitSick()
	check(t, restart("1.1.0 sickens 100ms"))
	h.await(manifest.Healthy)
	awaitSick()
	h.install("1.1.0 typo")
	h.wantFailure(manifest.Check, "expected VERSION")
}

func TestJournal_PartialLine(t *testing.T) {
	path := filepath.Join(t.TempDir(), "journal")
	for index := uint64(1); index <= 3; index++ {
		j, err := openJournal(path)
		check(t, err)
		if last, err := j.LastIndex(); err != nil || last != index-1 {
			t.Fatalf("last index %d, want %d: %v", last, index-1, err)
		}
		check(t, j.StoreLog(&raft.Log{Index: index}))
		_, err = j.file.WriteString(`{"Logs":[`)
		check(t, err, j.file.Close())
	}
}

func TestManifest_EqualsExample(t *testing.T) {
	example, err := os.ReadFile("../../examples/kv/kv.yaml")
	if check(t, err); !bytes.Equal(example, kvfile.Manifest) {
		t.Error("kvfile/kv.yaml differs from examples/kv/kv.yaml: copy that file there")
	}
}
