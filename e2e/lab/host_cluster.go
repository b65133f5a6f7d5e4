package lab

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"time"
)

// SetUpTheseus forms a cluster of the hosts with `theseus setup` from the binaries in bin, and returns the password
// of admin. It also installs whatever else is in the shared directory bin, and shares the CA as ca.pem.
// The first three hosts vote.
func (n *Network) SetUpTheseus(ctx context.Context, bin string) (password string, err error) {
	shared := filepath.Join(n.Shared, "bin")
	if err := errors.Join(os.MkdirAll(shared, 0o755), os.Link(bin+"/theseus", shared+"/theseus"), os.Link(bin+"/theseusd", shared+"/theseusd")); err != nil {
		return "", err
	}
	const install = "install /share/bin/* /usr/local/bin; "
	first := n.Hosts[0]
	join, err := first.Run(ctx, install+"theseus setup --advertise "+first.IP+" 2>setup.log || { cat setup.log; exit 1; }")
	if err != nil {
		return "", err
	}
	for i, h := range n.Hosts[1:] {
		if i > 0 && i%10 == 0 { // a token admits ten hosts
			if join, err = first.Run(ctx, "theseus setup 2>setup.log || { cat setup.log; exit 1; }"); err != nil {
				return "", err
			}
		}
		options := " --advertise " + h.IP
		if i >= 2 {
			options += " --role observer"
		}
		if _, err := h.Run(ctx, install+join+options); err != nil {
			return "", err
		}
	}
	return first.Run(ctx, "cp /var/lib/theseus/tls/ca.pem /share; cat /var/lib/theseus/admin-password")
}

// CLI returns a command that runs theseus on another machine of the network, as admin of a host's member.
func (n *Network) CLI(ctx context.Context, via *Host, password string, args ...string) *exec.Cmd {
	line := slices.Concat(n.Enter(), []string{n.Shared + "/bin/theseus"}, args)
	cmd := exec.CommandContext(ctx, line[0], line[1:]...)
	cmd.Env = []string{"HOME=" + n.Shared, "THESEUS_ENDPOINT=https://" + via.IP + ":8092", "THESEUS_CA_CERT=" + n.Shared + "/ca.pem", "THESEUS_KEY=admin:" + password}
	cmd.Env = append(cmd.Env, "THESEUS_QUICK=false") // hosts that share a busy machine may need more than a second
	return cmd
}

// Each runs a script on all hosts at once, with the variables NAME and IP.
func (n *Network) Each(ctx context.Context, script string) error {
	errs := make(chan error)
	for _, h := range n.Hosts {
		go func() {
			_, err := h.Run(ctx, "NAME="+h.Name+" IP="+h.IP+"\n"+script)
			errs <- err
		}()
	}
	var all error
	for range n.Hosts {
		all = errors.Join(all, <-errs)
	}
	return all
}

// awaitEach repeats a script until it succeeds on all hosts.
func (n *Network) awaitEach(ctx context.Context, script string) error {
	return Until(ctx, script, func() (bool, error) {
		err := n.Each(ctx, script)
		if err != nil {
			time.Sleep(4 * LookEvery) // the hosts need the CPU
		}
		return err == nil, err
	})
}

// Names returns the names of the hosts.
func (n *Network) Names() (all []string) {
	for _, h := range n.Hosts {
		all = append(all, h.Name)
	}
	return all
}

// Addresses returns the address of a port on each host.
func (n *Network) Addresses(port string) (all []string) {
	for _, h := range n.Hosts {
		all = append(all, h.IP+":"+port)
	}
	return all
}
