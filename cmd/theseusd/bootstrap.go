package main

import (
	"errors"
	"log/slog"

	"github.com/theseusd/theseus/cluster/datadir"
	"github.com/theseusd/theseus/cluster/pki"
	"github.com/theseusd/theseus/cmd/theseusd/config"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/self/binary"
)

// checkBootstrap returns an error if a data directory without state must not become a member.
func checkBootstrap(c config.Config) error {
	if c.Join != "" {
		return pki.Invitation{URL: c.Join, Token: c.JoinToken}.Check()
	}
	if c.Observer {
		return errors.New("--observer: an observer cannot create a cluster; name the cluster to observe with --join and a join token")
	}
	if _, err := givenPassword(); err != nil {
		return err
	}
	claimed, file, err := binary.ClaimedFor(c.DataDir)
	if err != nil {
		return err
	}
	if !claimed {
		return checkDataDirUnedited(c)
	}
	if aside := datadir.LastAside(c.DataDir); aside != "" {
		return model.Problemf(model.Refused, "the member that ran here joined another cluster, and its state in %s is missing. Its data from before the join is in %s: to use it again, move that directory's contents to %[1]s; "+
			"or join the cluster again with --join and a join token", c.DataDir, aside)
	}
	return model.Problemf(model.Refused, "the member that ran here kept its state in %s, which is now missing: refusing to create a second cluster at the same address. "+
		"Mount or restore that directory; or join the cluster again with --join and a join token; or remove %s to create a new cluster", c.DataDir, file)
}

// checkDataDirUnedited returns an error if the binary belongs to a stopped member with another data directory.
// An edit of the configuration file may lie unnoticed until a reboot or a crash applies it. A flag or a
// variable is taken as meant, so that one binary can start several clusters.
func checkDataDirUnedited(c config.Config) error {
	if c.DataDirGiven {
		return nil
	}
	before, file, err := binary.Claimant()
	if err != nil || before == "" {
		return err
	}
	if _, running, _ := binary.LockHolder(before); running { // an unreadable lock shows no second member
		return nil
	}
	return model.Problemf(model.Refused, "data-dir is %s, which has no state, and the member that ran here kept "+
		"its state in %s: refusing to create a second cluster. "+
		"Correct data-dir; or move that directory; or remove %s to create a new cluster", c.DataDir, before, file)
}

// warnJoinIgnored warns if --join is given without a token to a member that is already a cluster of one,
// where the flag is ignored. A member that has joined gets no warning: it may keep --join and needs no token.
func warnJoinIgnored(c config.Config, records *store.Store, log *slog.Logger) error {
	j := pki.Invitation{URL: c.Join, Token: c.JoinToken}
	if c.Join == "" || j.Check() == nil {
		return nil
	}
	return records.View(func(v *fsm.View) error {
		if _, err := v.Cluster(); errors.Is(err, fsm.ErrNotFound) {
			return nil // this member is still joining a cluster
		}
		members, err := v.Members()
		if err == nil && len(members) <= 1 { // no members: the first start ended before recording this one
			log.Warn("--join is ignored: this member has data, and is a cluster of its own; to join the other cluster, start this member with that cluster's join token", "join", c.Join, "token", j.Check())
		}
		return err
	})
}
