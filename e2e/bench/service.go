package main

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
	"strings"
	"time"

	"github.com/theseusd/theseus/e2e/lab"
)

const serviceRounds = 5

// playbook is the equivalent rolling upgrade in Ansible.
const playbook = `- hosts: all
  serial: 1
  gather_facts: false
  tasks:
    - ansible.builtin.copy: {src: "dist/{{ item }}", dest: "/usr/bin/{{ item }}", mode: "0755"}
      loop: [etcd, etcdctl]
    - ansible.builtin.systemd: {name: etcd, state: restarted}
    - ansible.builtin.uri: {url: "http://{{ inventory_hostname }}:2379/health", use_proxy: false}
      register: health
      until: health.status == 200
      retries: 60
      delay: 1
`

// withoutSSH replaces ssh, so that the playbook has no connection overhead.
const withoutSSH = `#!/bin/sh
while [ $# -gt 2 ]; do shift; done
exec $(cat "$HOME/$1") sh -c "$2"
`

// comparison is two etcd clusters: Theseus upgrades one, and a playbook the other.
type comparison struct {
	*bench
	dir, key         string
	ours, theirs     hosts
	theseus, ansible []disturbance
}

// disturbance holds an upgrade's duration and its effect on an etcd client.
type disturbance struct {
	took, stall time.Duration
	failed      int
}

// service upgrades Debian's etcd under systemd, alternately with Theseus and with Ansible.
func service(ctx context.Context, b *bench) (err error) {
	if _, err := exec.LookPath("ansible-playbook"); err != nil || os.Geteuid() != 0 {
		return errors.New("it needs root, systemd and ansible-playbook: run `make bench` as root on Debian")
	}
	c := &comparison{bench: b, dir: filepath.Join(b.dir, "contest")}
	defer func() { err = errors.Join(err, c.ours.halt(ctx), c.theirs.halt(ctx)) }()
	if err := c.prepare(ctx); err != nil {
		return err
	}
	for range serviceRounds {
		if err := c.round(ctx); err != nil {
			return err
		}
	}
	t := table{title: fmt.Sprintf("a patch of etcd on three systemd hosts, compared with a playbook with serial: 1, medians of %d alternating rounds", serviceRounds)}
	took := func(d disturbance) float64 { return d.took.Seconds() }
	failed := func(d disturbance) float64 { return float64(d.failed) }
	stall := func(d disturbance) float64 { return millis(d.stall) }
	t.add("playbook", "%.1f s", median(c.ansible, took))
	t.add("  failed writes", "%.0f", median(c.ansible, failed))
	t.add("  longest stall", "%.0f ms", median(c.ansible, stall))
	t.aim("Theseus, with staging, probation 0, no backup", "%.1f s", median(c.theseus, took), median(c.ansible, took)/3)
	t.aim("  failed writes", "%.0f", median(c.theseus, failed), median(c.ansible, failed))
	t.aim("  longest stall", "%.0f ms", median(c.theseus, stall), median(c.ansible, stall))
	t.print(b)
	return nil
}

// ansibleEnv returns the environment for a playbook whose directory has a replacement for ssh.
func ansibleEnv(dir string) []string {
	return append(os.Environ(), "HOME="+dir, "LC_ALL=C.UTF-8",
		"ANSIBLE_SSH_EXECUTABLE="+dir+"/ssh", "ANSIBLE_SSH_TRANSFER_METHOD=piped", "ANSIBLE_PIPELINING=true", "ANSIBLE_PYTHON_INTERPRETER=/usr/bin/python3")
}

func (c *comparison) sh(ctx context.Context, script string) error {
	env := append(ansibleEnv(c.dir), "PATH="+c.old+":"+os.Getenv("PATH"), "KEY="+c.key)
	_, err := lab.Output(ctx, c.dir, env, "sh", "-ec", script)
	return err
}

// prepare boots both clusters, and adopts etcd on the one that Theseus upgrades. The manifest is the etcd
// recipe, with its files taken from the directory dist.
func (c *comparison) prepare(ctx context.Context) (err error) {
	if c.key, err = c.builder.Key(ctx, c.old+"/theseus", "release"); err != nil {
		return err
	}
	err = errors.Join(os.Mkdir(c.dir, 0o755), os.WriteFile(c.dir+"/play.yml", []byte(playbook), 0o644), os.WriteFile(c.dir+"/ssh", []byte(withoutSSH), 0o755),
		c.sh(ctx, `apt-get download etcd-server etcd-client
			for deb in *.deb; do dpkg-deb --extract $deb root; done; mv root/usr/bin dist
			theseus service init etcd; version=$(dist/etcd --version | sed -n 's/etcd Version: //p')
			sed -i -e "s/^version: .*/version: $version/" -e 's|^  /usr/bin/\(.*\): .*|  /usr/bin/\1: dist/\1|' etcd.yaml
			theseus package build etcd.yaml --key "$KEY" -o etcd.zip`))
	if err != nil {
		return err
	}
	debs, _ := filepath.Glob(c.dir + "/*.deb") // the pattern is valid
	if c.ours, err = c.bootHosts(ctx, "127.28.40", debs); err != nil {
		return err
	}
	if c.theirs, err = c.bootHosts(ctx, "127.28.41", debs); err != nil {
		return err
	}
	for i, h := range c.theirs {
		err = errors.Join(err, os.WriteFile(c.dir+"/"+h.ip, []byte(strings.Join(h.Enter(), " ")), 0o644), c.ours[i].copyIn(c.dir+"/etcd.zip"))
	}
	if err := errors.Join(err, c.joinTheseus(ctx, c.ours, c.key)); err != nil {
		return err
	}
	if err := c.ours.each(ctx, "theseus service adopt etcd.zip --trusted-key release.key.pub --yes"); err != nil {
		return err
	}
	return lab.Until(ctx, "etcd to be healthy on every host", func() (bool, error) {
		out, err := c.ours[0].run(ctx, login+"theseus service show etcd -o json")
		return strings.Count(out, `"Healthy": true`) == members, err
	})
}

// round appends a byte to both binaries, and upgrades both clusters to them.
func (c *comparison) round(ctx context.Context) error {
	err := c.sh(ctx, `echo >> dist/etcd; echo >> dist/etcdctl; rm etcd.zip; theseus package build etcd.yaml --key "$KEY" -o etcd.zip`)
	if err := errors.Join(err, c.ours[0].copyIn(c.dir+"/etcd.zip")); err != nil {
		return err
	}
	ours, err := c.ours.timeUpgrade(func() error {
		_, err := c.ours[0].run(ctx, login+"theseus system upgrade etcd.zip --probation 0s --soak 0 --no-backup")
		return err
	})
	if err != nil {
		return err
	}
	theirs, err := c.theirs.timeUpgrade(func() error {
		return c.sh(ctx, fmt.Sprintf("ansible-playbook -i %s,%s,%s play.yml", c.theirs[0].ip, c.theirs[1].ip, c.theirs[2].ip))
	})
	c.theseus, c.ansible = append(c.theseus, ours), append(c.ansible, theirs)
	return errors.Join(err, c.ours.runs(ctx, c.dir+"/dist/etcd"), c.theirs.runs(ctx, c.dir+"/dist/etcd"))
}

// timeUpgrade times an upgrade, while a client writes to each instance in turn every 10 ms.
func (all hosts) timeUpgrade(upgrade func() error) (d disturbance, err error) {
	client := http.Client{Timeout: 2 * time.Second, Transport: &http.Transport{}}
	defer client.CloseIdleConnections()
	body, err := json.Marshal(map[string][]byte{"key": []byte("bench"), "value": []byte("x")})
	if err != nil {
		return d, err
	}
	began, ended := time.Now(), make(chan struct{})
	go func() {
		defer close(ended)
		err = upgrade()
		d.took = time.Since(began)
	}()
	for i, last := 0, began; ; i++ {
		answer, failure := client.Post("http://"+all[i%len(all)].ip+":2379/v3/kv/put", "application/json", bytes.NewReader(body))
		if d.stall = max(d.stall, time.Since(last)); failure == nil {
			answer.Body.Close()
		}
		if failure == nil && answer.StatusCode == http.StatusOK {
			last = time.Now()
		} else {
			d.failed++
		}
		select {
		case <-ended:
			return d, err
		case <-time.After(10 * time.Millisecond):
		}
	}
}
