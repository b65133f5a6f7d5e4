package sample

import (
	"time"

	"github.com/theseusd/theseus/model"
)

const (
	OldImage = "sha256:old"
	NewImage = "sha256:new"
)

// Members returns three members on the old image, each in its first process.
func Members() map[string]model.Member {
	members := map[string]model.Member{}
	for _, id := range []string{"n1", "n2", "n3"} {
		members[id] = model.Member{ID: id, Name: id, Version: "1.0.0", Image: OldImage, Platform: "linux/amd64", Boot: id + "-boot1"}
	}
	return members
}

// OnNewImage puts a member on the new image, with the given boot ID.
func OnNewImage(members map[string]model.Member, id, boot string) {
	m := members[id]
	m.Version, m.Image, m.Boot = "1.1.0", NewImage, boot
	members[id] = m
}

// Rollout returns an upgrade in the rolling phase, with three waiting members on the old image.
func Rollout() *model.Upgrade {
	u := &model.Upgrade{
		ID: "u1", Phase: model.PhaseRolling, Runs: 1, From: "1.0.0",
		Archive: model.Archive{Digest: "d", Version: "1.1.0", Images: map[string]string{"linux/amd64": NewImage}},
		Options: model.Options{Deadline: time.Hour, Probation: 10 * time.Second},
	}
	for _, id := range []string{"n1", "n2", "n3"} {
		u.Members = append(u.Members, model.Progress{ID: id, Step: model.StepWaiting, Checked: 1, Image: OldImage})
	}
	return u
}

// Turn gives member id the turn, at the given step and claimed by its first process.
func Turn(u *model.Upgrade, id string, step model.Step) *model.Upgrade {
	p := u.Member(id)
	p.Step, p.Attempt, p.Boot = step, 1, id+"-boot1"
	u.Turn = &model.Turn{Member: id, Attempt: 1, Claimed: step != model.StepWaiting, Boot: id + "-boot1"}
	return u
}

// Done marks members as done without counting an attempt.
func Done(u *model.Upgrade, ids ...string) *model.Upgrade {
	for _, id := range ids {
		u.Member(id).Step = model.StepDone
	}
	return u
}

// Went marks members as done after a turn in this run.
func Went(u *model.Upgrade, ids ...string) *model.Upgrade {
	for _, id := range ids {
		u.Member(id).Attempt++
	}
	return Done(u, ids...)
}

// At sets the step of the given members.
func At(u *model.Upgrade, step model.Step, ids ...string) *model.Upgrade {
	for _, id := range ids {
		u.Member(id).Step = step
	}
	return u
}

// Reverting returns a rollback in which all members except ids are reverted.
func Reverting(ids ...string) *model.Upgrade {
	u := At(Rollout(), model.StepReverted, "n1", "n2", "n3")
	u.Phase = model.PhaseReverting
	return At(u, model.StepReverting, ids...)
}

// BackTurn gives member id a rollback turn, claimed by its second process.
func BackTurn(u *model.Upgrade, id string, step model.Step) *model.Upgrade {
	p := u.Member(id)
	p.Step, p.Attempt, p.Boot = step, 1, id+"-boot2"
	u.Turn = &model.Turn{Member: id, Attempt: 1, Claimed: step != model.StepReverting, Boot: id + "-boot2", Back: true}
	return u
}

// FailedWith returns a failed upgrade with n2 at the given step.
func FailedWith(step model.Step) *model.Upgrade {
	u := At(Rollout(), step, "n2")
	u.Phase = model.PhaseFailed
	return u
}

// ProbationOf returns a rollout in which member id is on probation.
func ProbationOf(id string) *model.Upgrade {
	u := Turn(Rollout(), id, model.StepProbation)
	u.Member(id).Boot = id + "-boot2"
	return u
}

// Proved records a canary test of n2 with the given findings.
func Proved(u *model.Upgrade, findings ...string) *model.Upgrade {
	u.Proof = &model.Proof{Run: u.Runs, Member: "n2", Findings: findings}
	return u
}

// Checked puts u in the checking phase, with a passed trial run for every member except those named.
func Checked(u *model.Upgrade, but ...string) *model.Upgrade {
	u.Phase, u.From = model.PhaseChecking, "1.0.0"
	Passed(u)
	for _, id := range but {
		u.Member(id).Checked = 0
	}
	return u
}

// Passed marks every member's trial run as passed in this run.
func Passed(u *model.Upgrade) {
	for i := range u.Members {
		u.Members[i].Checked = u.Runs
	}
}

// Useless marks u's canary test as having found that the new version does not work.
func Useless(u *model.Upgrade) *model.Upgrade { u.Proof.Unfit = true; return u }

// Asking applies change to u and returns u.
func Asking(u *model.Upgrade, change func(*model.Upgrade)) *model.Upgrade { change(u); return u }

// Going returns a rollback whose members have the given steps, in order.
func Going(steps ...model.Step) *model.Upgrade {
	u := Rollout()
	u.Phase = model.PhaseReverting
	for i, s := range steps {
		u.Members[i].Step = s
	}
	return u
}

// Upgraded returns Members with the given ones on the new image.
func Upgraded(ids ...string) map[string]model.Member {
	members := Members()
	for _, id := range ids {
		OnNewImage(members, id, id+"-boot2")
	}
	return members
}
