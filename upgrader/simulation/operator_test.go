package simulation

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/patch"
	"github.com/theseusd/theseus/model/service"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/control"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/report"
	"github.com/theseusd/theseus/upgrader/rollout"
)

const admin = "admin"

// operator simulates the person who supervises one run.
type operator struct {
	*world
	number    int    // numbers both the run and its version
	upgrade   string // the ID of the run's record
	began     time.Time
	accepted  bool // whether the run's first request was accepted
	decisions int
}

func (o *operator) begin() bool {
	r := o.current
	if r.kind.ofHosts() {
		return o.beginOnHosts()
	}
	for _, m := range o.members {
		m.restored = false
		m.misconfigured = r.kind == memberRestart && r.flaw == failsCheck && m.index == r.victim
		for _, in := range m.instances {
			in.switches = 0
		}
	}
	if r.absence > 0 {
		o.stop(o.members[r.victim], r.absence)
		o.wait()
	}
	switch {
	case r.kind == memberRestart:
		o.lastToRestart = o.leader
		return o.restartMembers()
	case r.kind == serviceRestart:
		restart := func(p *process) error {
			_, err := controls(p).StartRestart(p.ctx, o.services[0].Name, o.options(), admin)
			return err
		}
		if !o.request("restart", restart) {
			return false
		}
	case !o.stage(r.kind):
		return false
	default:
		o.startUpgrade()
	}
	o.upgrade = o.Default().ID
	return true
}

// stage records a package, as if every member had attested it.
func (o *operator) stage(k kind) bool {
	id, now := fmt.Sprint("upgrade", o.applied), ledger.Stamp()
	up := model.Upgrade{ID: id, Phase: model.PhaseStaged, From: o.Cluster.Version, By: admin, Since: now, Staged: now}
	if k == daemonUpgrade {
		version := fmt.Sprintf("1.%d.0", o.number)
		up.Archive = model.Archive{Digest: id, Version: version, Images: map[string]string{platform: imageOf("theseusd", version)}, Migrations: o.current.migrations}
		up.Members = rollout.Rows(o.Members, o.Origin, nil, nil, now)
		if o.current.kind == k {
			o.flaws[up.Archive.Images[platform]] = o.current.flaw
		}
	} else {
		builds := o.builds(o.number)
		up.Archive = model.Archive{Digest: id, Version: builds[0].Version, Service: builds[0].Name, Services: builds,
			Migrations: o.current.migrations}
		up.Members = rollout.ServiceRows(up.Archive, o.Members, nil, nil, now)
		up.From = service.LowestVersion(up.Members)
		o.flaws[builds[len(builds)-1].Image] = o.current.flaw
	}
	if o.apply(admin, fsm.New(fsm.OpStageAnnounce, fsm.StageAnnounce{Staging: model.Staging{ID: id, Archive: up.Archive}})) != nil {
		return false
	}
	o.must(fsm.OpStageCommit, fsm.StageCommit{ID: id, Upgrade: up})
	return true
}

// options returns the run's options as a request body, which may have no empty strings.
func (o *operator) options() []byte {
	options := o.current.options
	if o.current.absence > 0 {
		options.Exclude = []string{o.members[o.current.victim].id}
	}
	if o.voters < 3 {
		options.Ignore = []string{model.IgnoreQuorum}
	}
	if o.current.kind == hostPatch { // the operator has repaired whatever failed before
		options.Ignore = append(options.Ignore, patch.FindingFailedUpdate)
	}
	var fields map[string]json.RawMessage
	raw, _ := json.Marshal(options)
	_ = json.Unmarshal(raw, &fields)
	maps.DeleteFunc(fields, func(_ string, value json.RawMessage) bool { return string(value) == `""` })
	raw, _ = json.Marshal(fields)
	return raw
}

// decide takes the operator's action that a stalled run is waiting for, if any.
func (o *operator) decide() {
	up := o.Default()
	if o.decideOnHost() || up == nil || up.Completed || up.Turn != nil || o.leader == nil {
		return
	}
	held := up.Options.Hold && rollout.HeldAtPoint(up)
	if up.Phase.Status() == "working" && up.Paused == nil && !held {
		return
	}
	o.decisions++
	switch patient := o.decisions < 4; {
	case up.Paused != nil:
		o.control("resume", (*control.Service).Resume)
	case patient && up.Runs > 0 && up.Back == "" && oneIn(o.rng, 3):
		o.control("rollback", (*control.Service).Rollback)
	case held || up.Phase == model.PhaseFinished:
		o.complete(held)
	case patient && up.Runs < 2 && oneIn(o.rng, 2):
		o.startUpgrade()
	default:
		o.unstage()
	}
}

// complete completes the upgrade without waiting for members that lag or are unhealthy.
func (o *operator) complete(atPoint bool) {
	picture := o.Picture
	o.request("complete", func(p *process) error {
		var body struct {
			Without []string `json:"without"`
		}
		shown, unwell := service.ShownPass(picture.Default()), p.agent.Services.Unwell(p.ctx, picture, picture.Default())
		for id, m := range picture.Members {
			if !atPoint && (report.Lags(shown, m) || unwell[id] != "") {
				body.Without = append(body.Without, id)
			}
		}
		raw, _ := json.Marshal(body)
		return controls(p).Complete(p.ctx, raw, admin)
	})
}

func (o *operator) startUpgrade() {
	o.request("start", func(p *process) error { return controls(p).Start(p.ctx, o.options(), admin) })
}

func (o *operator) unstage() {
	o.request("unstage", func(p *process) error { _, err := controls(p).Unstage(p.ctx, admin); return err })
}

func (o *operator) restartMembers() bool {
	return o.request("restart-members", func(p *process) error { _, err := p.restarter.Start(p.ctx, p, admin, o.voters < 3); return err })
}

func (o *operator) control(name string, do func(*control.Service, context.Context, string) error) {
	o.request(name, func(p *process) error { return do(controls(p), p.ctx, admin) })
}

// request sends a request to the leader, and reports whether it was accepted.
func (o *operator) request(name string, do func(*process) error) bool {
	o.note(admin, name)
	err := errNoLeader
	if o.leader != nil {
		p := o.leader.process
		o.unlocked(func() { err = do(p) })
	}
	if err != nil {
		o.note(admin, name, "refused")
	}
	return err == nil
}

// result returns the run's record, also from the history. It is empty if the run never started.
func (o *operator) result() model.Upgrade {
	if up := o.ByID(o.upgrade); up != nil {
		return *up
	}
	past, err := o.records.View().History()
	if err != nil {
		o.fail("read the history: %v", err)
	}
	if i := slices.IndexFunc(past, func(up model.Upgrade) bool { return up.ID == o.upgrade }); i >= 0 {
		return past[i]
	}
	return model.Upgrade{}
}

func (o *operator) outcome() string {
	switch up := o.result(); {
	case !o.accepted:
		return "refused"
	case o.current.kind == memberRestart:
		return string(o.lastRestart().State)
	case up.Completed, o.current.kind == hostMaintenance:
		return "done"
	case up.Runs == 0:
		return "refused"
	case up.Back == model.BackDone:
		return "rolled-back"
	case up.Phase == model.PhaseFailed:
		return "failed"
	}
	return "stopped"
}

func controls(p *process) *control.Service {
	return &control.Service{Node: p.node, Checker: checker{p}, Data: checker{p}, Unwell: p.agent.Services.Unwell,
		Deleted: func(context.Context) error { return nil }, Started: p.agent.Services.Started}
}

// checker validates a start against the records only, so a run may also encounter hosts in a bad state.
type checker struct{ *process }

func (checker) Ready(context.Context, ledger.Picture, *model.Upgrade) error { return nil }

func (c checker) Obstacles(_ context.Context, p ledger.Picture, up *model.Upgrade, r control.StartRequest, _ control.Extent) (model.Options, []model.Finding, error) {
	options, found := control.CheckAgainstRecords(p, up, c.Voters(), r)
	return options, found, nil
}
