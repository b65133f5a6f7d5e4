package condition

import (
	"bytes"
	"context"
	"errors"
	"os/exec"
	"slices"
)

// SSHDTest is the key in Condition.Defects for an sshd that would not start.
const SSHDTest = "sshd -t"

// sshUnits are the names that distributions give to the units of OpenSSH.
var sshUnits = []string{"ssh.service", "sshd.service", "ssh.socket", "sshd.socket"}

// addSSHD tests the program, the configuration and the keys of an sshd that runs, or that a socket would start.
func (c *Condition) addSSHD(ctx context.Context) {
	if !slices.ContainsFunc(sshUnits, func(name string) bool { return c.Units[name].Active }) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, programLimit)
	defer cancel()
	out, err := exec.CommandContext(ctx, "sshd", "-t").CombinedOutput()
	// That directory exists only while the service runs. sshd looks for it after all other checks.
	onlyIdle := bytes.Contains(out, []byte("Missing privilege separation directory"))
	switch {
	case err == nil, onlyIdle, errors.Is(err, exec.ErrNotFound):
	case ctx.Err() != nil:
		c.Defects["sshd"] = "`" + SSHDTest + "` does not end"
	default:
		c.Defects[SSHDTest] = "sshd would not start again: see `" + SSHDTest + "`"
	}
}

// lostSSHD fails a turn, since the same update would lock the administrators out of every host.
func (c Condition) lostSSHD(before Condition) []Loss {
	if c.Defects[SSHDTest] == "" || before.Defects[SSHDTest] != "" || slices.ContainsFunc(sshUnits, c.listed) {
		return nil
	}
	return []Loss{{Name: SSHDTest, Text: c.Defects[SSHDTest], Kind: Broken}}
}
