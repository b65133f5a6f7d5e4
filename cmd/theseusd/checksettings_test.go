package main

import (
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/theseusd/theseus/cluster/pki"
)

// left lists the files in p's directories, except its binary.
func (p *process) left() (found []string) {
	p.t.Helper()
	err := filepath.WalkDir(p.dir, func(path string, e os.DirEntry, err error) error {
		if err == nil && path != p.binary() && path != filepath.Dir(p.binary()) && path != p.dir {
			found = append(found, path)
		}
		return err
	})
	if err != nil {
		p.t.Fatal(err)
	}
	return found
}

func TestStart_RefusedLeavesNoFiles(t *testing.T) {
	p := newProcess(t)
	all := p.args
	for _, c := range []struct {
		args []string
		env  string
		word string
	}{
		{args: []string{"--trusted-key", "/no/such.pub"}, word: "/no/such.pub"},
		{args: []string{"--api-cert", "/no/such.pem"}, word: "set both or neither"},
		{args: []string{"--api-cert", "/no/such.pem", "--api-key", "/no/such.key"}, word: "/no/such.key"},
		{args: []string{"--api-cert", "/no/such.pem", "--api-key", "/no/such.key", "--listen", ":0"}, word: "also set --advertise"},
		{args: []string{"--log-level", "loud"}, word: `"loud"`},
		{args: []string{"--log-format", "xml"}, word: `"xml"`},
		{args: []string{"--observer"}, word: "an observer cannot create a cluster"},
		{args: []string{"--join", "first-member:8092", "--join-token", "x"}, word: "not the address of a member's API"},
		{args: []string{"--join", "https://first-member:8092", "--join-token", "x"}, word: "not a join token"},
		{args: []string{"--join", "https://first-member:8092", "--join-token-file", "/no/such"}, word: "/no/such"},
		{env: "THESEUS_ADMIN_PASSWORD=\r\n", word: "THESEUS_ADMIN_PASSWORD is empty"},
	} {
		p.args, p.env = append(all[:len(all):len(all)], c.args...), []string{c.env}
		output, err := p.runToExit()
		if err == nil || !strings.Contains(output, c.word) {
			t.Errorf("%v %s: exit error %v, output %s", c.args, c.env, err, output)
		}
		if left := p.left(); len(left) > 0 {
			t.Fatalf("%v %s: leftover files %v", c.args, c.env, left)
		}
	}
}

// Only the lock file is created before the ports are bound.
func TestStart_PortTaken(t *testing.T) {
	p := newProcess(t)
	l, err := net.Listen("tcp", p.raft)
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	output, err := p.runToExit()
	if left := p.left(); err == nil || !strings.Contains(output, p.raft) || len(left) != 2 {
		t.Errorf("exit error %v, output %s, leftover files %v", err, output, left)
	}
}

func TestStart_RefusedIfDataDirWasLost(t *testing.T) {
	p := newProcess(t)
	log, _ := p.logFile()
	p.start(log)
	p.healthy()
	p.stop()
	for _, lose := range []func() error{
		func() error { return os.RemoveAll(p.data()) },
		func() error { return os.Mkdir(p.data(), 0o700) }, // like a mount point with nothing mounted
	} {
		if err := lose(); err != nil {
			t.Fatal(err)
		}
		before := len(p.left())
		output, err := p.runToExit()
		if err == nil || !strings.Contains(output, "refusing to create a second cluster") || !strings.Contains(output, ".theseusd.owner") {
			t.Errorf("exit error %v, output %s", err, output)
		}
		if left := p.left(); len(left) != before {
			t.Errorf("leftover files: %v", left)
		}
	}
	if err := os.Remove(filepath.Join(p.dir, "bin", ".theseusd.owner")); err != nil {
		t.Fatal(err)
	}
	p.start(log)
	p.healthy()
	p.stop()
}

func TestStart_TokenNotNeededWithState(t *testing.T) {
	p := newProcess(t)
	log, output := p.logFile()
	p.start(log)
	p.healthy()
	p.stop()
	p.args = append(p.args, "--join", "https://first-member:8092", "--join-token-file", "/no/such")
	p.start(log)
	p.healthy()
	p.logs(output, "--join is ignored: this member has data")
	p.stop()
}

func TestJoin_RefusedKeepsData(t *testing.T) {
	first, p := newProcess(t), newProcess(t)
	log, _ := p.logFile()
	for _, one := range []*process{first, p} {
		one.start(log)
		one.healthy()
	}
	p.stop()
	ca, err := os.ReadFile(filepath.Join(first.data(), "tls", "ca.pem"))
	if err != nil {
		t.Fatal(err)
	}
	print, err := pki.Fingerprint(ca)
	if err != nil {
		t.Fatal(err)
	}
	own := p.args
	before := p.left()
	p.args = append(own[:len(own):len(own)], "--join", "https://"+first.api, "--join-token", print+".expired")
	output, err := p.runToExit()
	if err == nil || !strings.Contains(output, "has expired") || !strings.Contains(output, "its previous data is restored") {
		t.Errorf("exit error %v, output %s", err, output)
	}
	if diff := cmp.Diff(before, p.left()); diff != "" {
		t.Error(diff)
	}
	p.args = own
	p.start(log)
	p.healthy()
	p.stop()
	first.stop()
}

func TestStart_ReportsDataSetAsideByJoin(t *testing.T) {
	p := newProcess(t)
	log, _ := p.logFile()
	p.start(log)
	p.healthy()
	p.stop()
	aside := filepath.Join(p.dir, "before-join-x")
	for _, step := range []func() error{
		func() error { return os.Rename(p.data(), aside) },
		func() error { return os.Mkdir(p.data(), 0o700) },
		func() error { return os.Rename(aside, filepath.Join(p.data(), "before-join-x")) },
	} {
		if err := step(); err != nil {
			t.Fatal(err)
		}
	}
	output, err := p.runToExit()
	if err == nil || !strings.Contains(output, "Its data from before the join is in "+filepath.Join(p.data(), "before-join-x")) {
		t.Errorf("exit error %v, output %s", err, output)
	}
}

// A reboot or a crash applies a pending edit, and nothing has judged it.
func TestStart_RefusedIfDataDirWasEdited(t *testing.T) {
	p := newProcess(t)
	file := filepath.Join(p.dir, "config.yaml")
	p.args = []string{"--name", "n1", "--config", file, "--listen", p.api, "--raft-listen", p.raft}
	setDataDir := func(dir string) {
		if err := os.WriteFile(file, []byte("data-dir: "+dir), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	setDataDir("data")
	log, _ := p.logFile()
	p.start(log)
	p.healthy()
	p.stop()

	setDataDir("elsewhere")
	output, err := p.runToExit()
	if err == nil || !strings.Contains(output, "refusing to create a second cluster") {
		t.Fatalf("exit error %v, output %s", err, output)
	}

	if err := os.Rename(p.data(), filepath.Join(p.dir, "elsewhere")); err != nil {
		t.Fatal(err)
	}
	p.start(log)
	p.healthy()
	p.stop()
}
