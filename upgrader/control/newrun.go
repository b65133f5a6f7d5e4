package control

import (
	"context"
	"crypto/sha256"
	"encoding/hex"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/preflight"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// This file checks and starts a run that is staged and started by one request, such as a patch or a service's restart.

// Obstacles is the part of a Checker that judges a start. The simulator also starts runs that a Checker would refuse.
type Obstacles interface {
	Obstacles(ctx context.Context, p ledger.Picture, up *model.Upgrade, o StartRequest, e Extent) (model.Options, []model.Finding, error)
}

// Draft is a run that is not recorded yet.
type Draft struct {
	ledger.Picture // without the runs that it replaces
	Upgrade        *model.Upgrade
	Findings       []model.Finding
	Beside         []string // see Admit
}

// CheckDraft builds the record of the run that archive a describes, admits it beside the others in p, and collects its findings.
func CheckDraft(ctx context.Context, checker Obstacles, p ledger.Picture, a model.Archive, o StartRequest, by string) (d Draft, err error) {
	if !o.At.IsZero() {
		return d, model.Problemf(model.Refused, "run option at: only the start of a staged package can be scheduled: "+
			"use --window, or for regular patches `theseus host schedule`")
	}
	id, now := fsm.New(fsm.OpHostsStart, nil).ID, ledger.Stamp()
	up := &model.Upgrade{ID: id, Phase: model.PhaseStaged, By: by, Since: now, Staged: now, Archive: a}
	if !kind.StoresPackage(a) {
		digest := sha256.Sum256([]byte(id)) // identifies the run; it is not the digest of a file
		up.Archive.Digest = hex.EncodeToString(digest[:])
		up.Archive.Images = map[string]string{}
		up.From = a.Version
	}
	up.Members = rollout.RowsOf(up, p.Members, p.Origin, nil, now)
	d.Upgrade = up
	d.Picture, d.Beside, err = Admit(p, up, o)
	if err != nil {
		return d, err
	}
	up.Options, d.Findings, err = checker.Obstacles(ctx, d.Picture, d.Upgrade, o, Quickly)
	up.Members = RowsFor(d.Picture, d.Upgrade, up.Options)
	return d, err
}

// StartDraft proposes the draft that check returns, unless a finding refuses it, and returns the ID of the run. It repeats both
// calls while other runs begin in between.
func StartDraft(check func() (Draft, error), propose func(Draft) error) (id string, err error) {
	return Racing(func() (string, error) {
		d, err := check()
		if err != nil {
			return "", err
		}
		if err := preflight.Refuse(d.Findings); err != nil {
			return "", err
		}
		return d.Upgrade.ID, propose(d)
	})
}

// HostsStart returns the command that starts a draft whose kind has the trait TakesHost.
func (d Draft) HostsStart() fsm.HostsStart {
	up := d.Upgrade
	note := FirstNote(d.Picture, up, up.Options, up.By) + AcceptedFindings(up.By, d.Findings)
	return fsm.HostsStart{Upgrade: *up, Beside: d.Beside, Note: note}
}
