package main

import (
	"context"
	"errors"
	"os"
	"time"

	"github.com/theseusd/theseus/e2e/lab"
)

// runsPerSet limits the reuse of hosts, because kv never compacts its log.
const runsPerSet = 25

// setReboot is a script that sets a host's `reboot` command. kv's data fits all of its versions.
const setReboot = `printf '%s\n' 'reboot: "gate reboot; event reboot; systemctl reboot"' 'undo-any-series: kv' > /etc/theseus/host.yaml`

// workload names the services of a hostSet.
type workload int

const (
	withKV     workload = iota
	withEstate          // estateClusters
	withTill
	withTeams // teamsRun installs them
)

// hostSet is a cluster of Debian hosts with a workload, which consecutive runs share. Its zero value has no hosts.
type hostSet struct {
	*lab.Network
	apt      *lab.Repository
	api      *lab.HostAPI
	password string
	dir      string
	runs     int

	kvVersion, notesVersion string // the newest version in the apt repository

	has     workload
	till    lab.Till
	serving lab.TillRelease
	writes  int // of till, at the end of the last run
}

// boot creates the hosts, unless they exist. For excess see installEstate.
func (s *hostSet) boot(ctx context.Context, a *artifacts, w workload, excess int) error {
	hosts := size
	if w == withEstate {
		hosts = estateSize
	}
	if s.Network != nil && s.has == w {
		return nil
	}
	if err := s.close(); err != nil {
		return err
	}
	bin, binErr := a.builder.Binaries(ctx, v100)
	root, rootErr := a.builder.HostRoot(ctx)
	_, err := a.builder.KVProgram(ctx)
	if err = errors.Join(binErr, rootErr, err); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, runTimeout)
	defer cancel()
	if s.dir, err = os.MkdirTemp(a.builder.Dir, "theseus-hosts-"); err != nil {
		return err
	}
	if s.Network, err = lab.BootNetwork(ctx, s.dir, root, hosts); err != nil {
		return err
	}
	if err := s.InstallEvents(ctx); err != nil {
		return err
	}
	if s.password, err = s.SetUpTheseus(ctx, bin); err != nil {
		return err
	}
	if s.api, err = s.API(s.password); err != nil {
		return err
	}
	s.apt, s.kvVersion, s.notesVersion = s.NewRepository(), "1.0.0", "1.0.0"
	s.has = w
	switch w {
	case withEstate:
		return s.installEstate(ctx, excess)
	case withTill:
		return s.installTill(ctx)
	case withTeams:
		return nil
	}
	if err := s.InstallKV(ctx, a.builder, s.apt); err != nil {
		return err
	}
	if err := s.Each(ctx, setReboot); err != nil {
		return err
	}
	return s.api.AwaitHealthy(ctx, "kv")
}

func (s *hostSet) installTill(ctx context.Context) (err error) {
	s.serving = lab.TillRelease{Schema: 1}
	if s.till, err = s.InstallTill(ctx); err != nil {
		return err
	}
	return s.api.AwaitHealthy(ctx, "till")
}

// close discards the hosts, if there are any.
func (s *hostSet) close() error {
	if s.Network == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Minute)
	defer cancel()
	err := errors.Join(s.Close(ctx), os.RemoveAll(s.dir))
	*s = hostSet{}
	return err
}

// named returns the host with that name, or nil.
func (s *hostSet) named(name string) *lab.Host {
	for _, h := range s.Hosts {
		if h.Name == name {
			return h
		}
	}
	return nil
}
