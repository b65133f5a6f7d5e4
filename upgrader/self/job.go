package self

import (
	"github.com/theseusd/theseus/upgrader/backup"
	"github.com/theseusd/theseus/upgrader/jobs"
	"github.com/theseusd/theseus/upgrader/migrate"
	"github.com/theseusd/theseus/upgrader/receipt"
	"github.com/theseusd/theseus/upgrader/self/binary"
	"github.com/theseusd/theseus/upgrader/stage"
)

// Job is Theseus's own upgrade on one member. It implements drive.Subject.
type Job struct {
	Exchange
	Keys      *stage.Keys
	Hooks     *Hooks
	Trials    *TrialRunner
	Releases  *Releases
	Candidate *Examiner
	Canary    *Canary
	Turn      *Turn
	Follower  *Follower
	Converter *Converter
	Restarter *Restarter

	// The parts of the engine that a turn uses. The caller of New sets them.
	Backups    *backup.Keeper
	Migrations *migrate.Runner
	Prober     *receipt.Prober
}

// New assembles the parts, and registers their handlers for calls from other members.
func New(x Exchange, keys *stage.Keys, hooks HookPaths) *Job {
	n := x.Node
	j := &Job{Exchange: x, Keys: keys}
	j.Hooks = &Hooks{Node: n, HookPaths: hooks, Rest: jobs.Backoff}
	j.Trials = &TrialRunner{Node: n, Argv: x.Launch.Argv,
		Tried: func(r binary.SelfCheckReport) error { return x.Own.Records().Tried(r) }}
	j.Releases = &Releases{Node: n, Own: x.Own, Keys: keys}
	j.Candidate = &Examiner{Node: n, Own: x.Own, Keys: keys, Trials: j.Trials, Releases: j.Releases}
	j.Canary = &Canary{Node: n, Own: x.Own, Trials: j.Trials}
	j.Turn = &Turn{Node: n, Exchange: x, Hooks: j.Hooks, Candidate: j.Candidate, Canary: j.Canary}
	j.Follower = &Follower{Node: n, Stopped: n.Store, Releases: j.Releases, Exchange: x, Examiner: j.Candidate}
	j.Converter = &Converter{Node: n}
	j.Restarter = NewRestarter(n, restartable{j})
	j.Releases.listen()
	j.Canary.listen()
	return j
}
