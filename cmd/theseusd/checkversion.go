package main

import (
	"context"

	"github.com/theseusd/theseus/cluster/datadir"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/release"
	"github.com/theseusd/theseus/store/fsm"
)

// checkBinaryVersion refuses to start a manually installed binary whose version does not fit the records. A binary that
// ran here before, or that an open attempt installed, is allowed at any cluster version, so that a member
// left behind can catch up.
func (d *daemon) checkBinaryVersion(context.Context) error {
	id, err := datadir.LoadIdentity(d.conf.DataDir)
	if err != nil {
		return err
	}
	r, err := fsm.Find(d.store, (*fsm.View).Recorded, id.ID)
	if err == nil && r.Cluster != "" {
		err = fsm.Released(r.Level)
	}
	if err != nil || r.Image == d.own.Image {
		return err
	}
	a, open, err := d.own.Records().Attempt()
	if err != nil || open && a.NewImage == d.own.Image {
		return err
	}
	if err := checkManualInstall(r, version, d.own.Path); err != nil {
		return err
	}
	if r.Level > fsm.Level {
		return model.Problemf(model.Refused, "the state is newer than this binary: the cluster is at protocol level %d, and %s, a build of %s, supports only levels up to %d: replace it with the theseusd that the other members run, and start it again",
			r.Level, d.own.Path, version, fsm.Level)
	}
	return nil
}

// checkManualInstall checks the version of a binary installed outside an upgrade. On old data it may skip releases.
func checkManualInstall(r fsm.Recorded, version, path string) error {
	recorded := r.Cluster
	if recorded == "" || recorded == version {
		return nil
	}
	v := release.Decide(recorded, version, release.Options{Force: true, Installed: r.Old()}) // another build of the same version is fine
	if v.Allowed {
		return nil
	}
	if v.Rule == release.Downgrade {
		return model.Problemf(model.Refused, "the state is newer than this binary: the cluster is at version %s, and %s is %s: replace it with theseusd %s and start it again",
			recorded, path, version, recorded)
	}
	return model.Problemf(model.Refused, "this binary cannot continue from the state on this disk: %s: restore theseusd %s at %s, and upgrade the cluster with `theseus system upgrade`",
		v.Reason, recorded, path)
}

// checkJoinerVersion checks a joiner that is ahead of the cluster against the version rules.
func checkJoinerVersion(recorded, version string) error {
	v := release.Decide(recorded, version, release.Options{Force: true})
	if v.Allowed {
		return nil
	}
	return model.Problemf(model.Refused, "%s: start it with theseusd %s, and upgrade it together with the others using `theseus system upgrade`", v.Reason, recorded)
}
