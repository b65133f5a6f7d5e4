//go:build thorough

package e2e

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
)

// fakeSSH replaces ssh: it runs the last argument in the machine that the preceding argument names.
const fakeSSH = `#!/bin/sh
while [ $# -gt 2 ]; do shift; done
exec $(cat "$MACHINES/$1") sh -c "$2"
`

// ansibleLab boots hosts, and returns the directory and the environment of their controller.
func ansibleLab(t *testing.T, network string, hosts int, versions ...string) (dir string, env []string, machines []*lab.Machine) {
	dir = t.TempDir()
	release := directoryOf(t, versions)
	for name, to := range map[string]string{"docs": filepath.Join(builder.Root(), "docs"), "deploy": filepath.Join(builder.Root(), "deploy"), "release": release} {
		check(t, os.Symlink(to, filepath.Join(dir, name)))
	}
	check(t, os.WriteFile(filepath.Join(dir, "ssh"), []byte(fakeSSH), 0o755))
	check(t, os.Mkdir(filepath.Join(dir, "host_vars"), 0o755))
	for i := range hosts {
		shared := must[string](t)(os.MkdirTemp("/opt", "theseus-e2e-"))
		check(t, after.Include(shared))
		t.Cleanup(func() { os.RemoveAll(shared) })
		m := booted(t, shared, false)
		machines = append(machines, m)
		host, address := fmt.Sprintf("node%d.example.com", i+1), fmt.Sprint(network, i+1)
		check(t, os.WriteFile(filepath.Join(dir, host), []byte(strings.Join(m.Enter(), " ")), 0o644))
		check(t, os.WriteFile(filepath.Join(dir, "host_vars", host+".yml"), fmt.Appendf(nil,
			"theseus_address: %s\ntheseus_settings: {listen: '%[1]s:8092', raft-listen: '%[1]s:8093'}\ntheseus_upgrade_flags: --soak 0 --probation 1s\n"+
				"theseus_undo: true\ntheseus_take_over: true\n"+
				"theseus_labels: {env: staging, rack: 1}\ntheseus_schedules: {monthly: '2nd Tue 02:00-02:01 UTC --on env=staging'}\n", address), 0o644))
	}
	env = append(os.Environ(), "HOME="+dir, "MACHINES="+dir, "ANSIBLE_SSH_EXECUTABLE="+filepath.Join(dir, "ssh"),
		"ANSIBLE_SSH_TRANSFER_METHOD=piped", "ANSIBLE_HOST_KEY_CHECKING=false", "ANSIBLE_NOCOLOR=1")
	return dir, env, machines
}

func TestAnsible_InstallAndUpgrade(t *testing.T) {
	t.Parallel()
	dir, env, machines := ansibleLab(t, "127.0.1.", 3, "1.9.0", "1.10.0")

	paste(t, dir, env, "docs/"+installAnsible, "", "bash", "-euvo", "pipefail")

	again := must[string](t)(lab.Output(testContext(t), dir, env, "ansible-playbook", "-i", "inventory.yml", "deploy/ansible/upgrade.yml", "-e", "theseus_version=1.10.0"))
	if strings.Count(again, "changed=0 ") != 3 {
		t.Errorf("a second run made changes:\n%s", again)
	}
	// A configuration with a typo changes nothing. A setting that fails only at startup stops just one
	// member, even if the play is repeated.
	const samePort = "listen: '127.0.1.1:8093', raft-listen: '127.0.1.1:8093'"
	for _, setting := range []string{"log-levl: debug", samePort, samePort} {
		out, err := lab.Output(testContext(t), dir, env, "ansible-playbook", "-i", "inventory.yml", "deploy/ansible/install.yml", "-e", "theseus_version=1.10.0", "-e", "{theseus_settings: {"+setting+"}}")
		if err == nil {
			t.Errorf("the play has ended well with %s:\n%s", setting, out)
		}
		for i, m := range machines {
			state := must[string](t)(m.Property(testContext(t), "theseusd", "ActiveState"))
			if state != "active" && (i > 0 || strings.HasPrefix(setting, "log")) {
				t.Fatalf("after %s member %d is %s:\n%s", setting, i+1, state, out)
			}
		}
	}
	must[string](t)(lab.Output(testContext(t), dir, env, "ansible-playbook", "-i", "inventory.yml", "deploy/ansible/install.yml", "-e", "theseus_version=1.10.0"))

	// Another setting is applied by a rolling restart, which keeps the processes.
	pid := must[string](t)(machines[1].Property(testContext(t), "theseusd", "MainPID"))
	for i := range machines {
		file := filepath.Join(dir, "host_vars", fmt.Sprintf("node%d.example.com.yml", i+1))
		check(t, os.WriteFile(file, []byte(strings.Replace(string(must[[]byte](t)(os.ReadFile(file))), "{listen", "{log-format: json, listen", 1)), 0o644))
	}
	must[string](t)(lab.Output(testContext(t), dir, env, "ansible-playbook", "-i", "inventory.yml", "deploy/ansible/install.yml", "-e", "theseus_version=1.10.0"))
	must[string](t)(machines[1].Output(testContext(t), "sh", "-c", `test ! -e /etc/theseus/restart-pending && grep 'restarting to read the settings again' /var/lib/theseus/recent.log`))
	if now := must[string](t)(machines[1].Property(testContext(t), "theseusd", "MainPID")); now != pid {
		t.Errorf("the process was %s, and is %s", pid, now)
	}

	shown := must[string](t)(machines[0].Output(testContext(t), "sh", "-c", `THESEUS_KEY="admin:$(cat /var/lib/theseus/admin-password)" \
		THESEUS_ENDPOINT=https://127.0.1.1:8092 THESEUS_CA_CERT=/var/lib/theseus/tls/ca.pem theseus status -o json`))
	var cluster struct {
		Version string
		Members []struct {
			Version, Role string
			Ready         bool
		}
	}
	check(t, json.Unmarshal([]byte(shown), &cluster))
	for _, m := range cluster.Members {
		if m.Version != "1.10.0" || !m.Ready {
			t.Errorf("a member is %+v", m)
		}
	}
	if len(cluster.Members) != 3 || cluster.Version != "1.10.0" {
		t.Errorf("the cluster is %s", shown)
	}
}

const estateInventory = `theseus:
  hosts: {node1.example.com: , node2.example.com: {theseus_services: [/etc/idle.yaml]}}
  vars:
    theseus_version: 1.9.0
    theseus_files: "{{ inventory_dir }}/release"
    theseus_estate_file: "{{ inventory_dir }}/our estate.yaml"
`

func TestAnsible_EstateFile(t *testing.T) {
	t.Parallel()
	dir, env, machines := ansibleLab(t, "127.11.1.", 2, "1.9.0")
	write := func(name, text string) { check(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600)) }
	on := func(i int, script string) string {
		return must[string](t)(machines[i].Output(testContext(t), "sh", "-ec", script))
	}
	play := func(flags ...string) (string, error) {
		args := append([]string{"-i", "inventory.yml", "--vault-password-file", "vault", "--diff", "deploy/ansible/install.yml"}, flags...)
		out, err := lab.Output(testContext(t), dir, env, "ansible-playbook", args...)
		if strings.Contains(out, "hush") || strings.Contains(on(0, "ls /run"), "theseus-estate") {
			t.Errorf("the play has shown a secret, or left its copies:\n%s", out)
		}
		return out, err
	}
	const labels = "labels: {node2.example.com: {role: db}}\n"
	check(t, os.Mkdir(filepath.Join(dir, "secrets"), 0o700))
	write("inventory.yml", estateInventory)
	write("our estate.yaml", labels+"receivers: [{name: ops, url-file: secrets/ops.url, events: upgrade.failed}]")
	write("secrets/ops.url", "https://127.11.1.1:1/hush")
	write("vault", "a password")
	must[string](t)(lab.Output(testContext(t), dir, env, "ansible-vault", "encrypt", "--vault-password-file", "vault", "secrets/ops.url"))
	on(1, `printf '[Service]\nExecStart=/bin/sleep infinity\n' > /etc/systemd/system/idle.service
		systemctl daemon-reload; systemctl start idle
		printf 'unit: idle.service\nhealthy: "true"\n' > /etc/idle.yaml`)

	wantWords(t, must[string](t)(play()), "wrote 2 changes")
	on(1, "test -e /etc/theseus/services/idle.yaml")
	if out := must[string](t)(play()); strings.Count(out, "changed=0 ") != 2 {
		t.Errorf("a second play made changes:\n%s", out)
	}
	write("our estate.yaml", labels)
	pruned := must[string](t)(play("-e", "{theseus_estate_prune: true, theseus_labels: {}, theseus_schedules: {}}"))
	wantWords(t, pruned, "wrote 4 changes", "changed=1 ")
	write("our estate.yaml", "lables: {}")
	if out, err := play(); err == nil || !strings.Contains(out+err.Error(), "did you mean labels?") {
		t.Errorf("a mistake gives %v:\n%s", err, out)
	}
}

// Debian's dnf stands in for that of Red Hat's family.
func TestAnsible_InstallsRPM(t *testing.T) {
	t.Parallel()
	dir, env, machines := ansibleLab(t, "127.11.2.", 1, "1.9.0")
	const rpm = "theseus-1.9.0-1.x86_64.rpm"
	check(t, lab.CopyFile(filepath.Join(shipped(t, "1.9.0"), rpm), filepath.Join(dir, "release", rpm)))
	on := func(script string) string {
		return must[string](t)(machines[0].Output(testContext(t), "sh", "-ec", script))
	}
	on(`apt-get update -qq; apt-get install -qq --no-install-recommends dnf rpm file; mkdir -p /etc/dnf/vars; echo 9 > /etc/dnf/vars/releasever
		` + systemdForRPM)
	const inventory = "theseus: {hosts: {node1.example.com: }, vars: {theseus_version: 1.9.0, theseus_files: '{{ inventory_dir }}/release'}}"
	check(t, os.WriteFile(filepath.Join(dir, "inventory.yml"), []byte(inventory), 0o644))
	play := func() string {
		return must[string](t)(lab.Output(testContext(t), dir, env, "ansible-playbook", "-i", "inventory.yml", "deploy/ansible/install.yml"))
	}
	play()
	wantWords(t, on("rpm --query theseus; systemctl is-active theseusd; ! dpkg-query --show theseus"), "theseus-1.9.0-1", "active")
	wantWords(t, play(), "changed=0 ")
}
