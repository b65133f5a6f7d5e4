package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"

	"github.com/theseusd/theseus/e2e/lab"
)

// patchPlaybook is the equivalent of `theseus host patch`. It reboots with the same command.
const patchPlaybook = `- hosts: all
  serial: %d
  gather_facts: false
  tasks:
    - ansible.builtin.apt: {update_cache: true, upgrade: dist}
    - ansible.builtin.stat: {path: /run/reboot-required}
      register: marker
    - ansible.builtin.reboot: {reboot_command: systemctl reboot}
      when: marker.stat.exists
    - ansible.builtin.shell: "%s"
      register: health
      until: health.rc == 0
      retries: 300
      delay: 1
`

// waitingSSH replaces ssh. It waits for a host that is booting, as a connection attempt would.
const waitingSSH = `#!/bin/sh
while [ $# -gt 2 ]; do shift; done
for try in $(seq 600); do "$HOME/$1" true && exec "$HOME/$1" "$2"; sleep 0.1; done
exit 255
`

// playbookRoot checks that hosts can be booted and patched by a playbook, and returns their root.
func (b *bench) playbookRoot(ctx context.Context) (string, error) {
	if _, err := exec.LookPath("ansible-playbook"); err != nil || os.Geteuid() != 0 {
		return "", errors.New("it needs root, mmdebstrap and ansible-playbook: run `make bench` as root on Debian")
	}
	return b.builder.HostRoot(ctx)
}

// connectAnsible lets playbooks in dir reach the hosts by their addresses.
func connectAnsible(dir string, n *lab.Network) error {
	err := os.WriteFile(dir+"/ssh", []byte(waitingSSH), 0o755)
	for _, h := range n.Hosts {
		err = errors.Join(err, os.Symlink(h.Shell(), dir+"/"+h.IP))
	}
	return err
}

// writePlaybook writes a playbook that patches serial hosts at once, and then waits for the script healthy.
func writePlaybook(dir string, serial int, healthy string) error {
	return os.WriteFile(dir+"/play.yml", fmt.Appendf(nil, patchPlaybook, serial, healthy), 0o644)
}

func playbookCommand(ctx context.Context, dir string, order []string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "ansible-playbook", "--forks", fmt.Sprint(len(order)), "-i", strings.Join(order, ","), "play.yml")
	cmd.Dir, cmd.Env = dir, ansibleEnv(dir)
	return cmd
}
