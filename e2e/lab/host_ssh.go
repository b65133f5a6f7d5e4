package lab

import (
	"context"
	"fmt"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
)

const (
	admin    = "ops"           // a user of each host who may use sudo
	adminKey = "/root/lab.key" // that user's private key, below the hosts' root
)

func (h *Host) ssh() []string {
	return append(h.network.Enter(), "ssh", "-tt", "-F", "none", "-i", h.root+adminKey, "-o", "BatchMode=yes", "-o", "LogLevel=error",
		"-o", "StrictHostKeyChecking=no", "-o", "UserKnownHostsFile=/dev/null", "-o", "ConnectionAttempts=300",
		"-o", "ServerAliveInterval=5", "-o", "ServerAliveCountMax=60", admin+"@"+h.IP)
}

// Inventory returns an inventory of Ansible with the hosts in the group theseus. Run Ansible below Enter.
func (n *Network) Inventory() string {
	text := "[theseus]\n"
	for _, h := range n.Hosts {
		text += fmt.Sprintf("%s ansible_host=%s ansible_user=%s ansible_ssh_private_key_file=%s\n", h.Name, h.IP, admin, h.root+adminKey)
	}
	return text + "[theseus:vars]\nansible_ssh_common_args=-F none -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null " +
		"-o ServerAliveInterval=5 -o ServerAliveCountMax=60\n"
}

// Login returns a command that runs a line in a session of the host's administrator, on a terminal of 100 columns.
func (h *Host) Login(ctx context.Context, line string) *exec.Cmd {
	args := append(h.ssh(), "stty cols 100 rows 40; "+line)
	cmd := exec.CommandContext(ctx, args[0], args[1:]...)
	cmd.Env = append(cmd.Environ(), "TERM=xterm")
	return cmd
}

// StayLoggedIn opens a session that lasts until ctx ends or the host shuts down, and waits for its user manager.
func (h *Host) StayLoggedIn(ctx context.Context) error {
	session := h.Login(ctx, "sleep infinity")
	if err := session.Start(); err != nil {
		return err
	}
	go session.Wait()
	return Until(ctx, "a session on "+h.Name, func() (bool, error) {
		_, err := h.Run(ctx, fmt.Sprintf("pgrep -u %s -fx 'sleep infinity'; systemctl is-active user@$(id -u %[1]s)", admin))
		return err == nil, err
	})
}

var controlSequence = regexp.MustCompile("\x1b\\[([0-9;?]*)([A-Za-z])")

// Screen returns the text that remains on a terminal, with its scrollback. A program that moves the cursor up
// is taken to redraw all lines from there on.
func Screen(output string) string {
	lines := []string{""}
	sequences := controlSequence.FindAllStringSubmatch(output, -1)
	for i, text := range controlSequence.Split(output, -1) {
		last := len(lines) - 1
		lines = append(lines[:last], strings.Split(lines[last]+strings.ReplaceAll(text, "\r", ""), "\n")...)
		if i < len(sequences) && strings.Contains("AF", sequences[i][2]) {
			up, _ := strconv.Atoi(sequences[i][1]) // no number means 1
			lines = append(lines[:max(0, len(lines)-1-max(up, 1))], "")
		}
	}
	return strings.Join(lines, "\n")
}
