package control

import (
	"errors"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/upgrader/ledger"
)

// RefuseUnlessIdle returns an error if a staging or an uncompleted upgrade prevents a run that has no package.
func RefuseUnlessIdle(p ledger.Picture) error {
	up := p.Record()
	switch {
	case p.Staging != nil:
		return model.Problemf(model.Conflict, "%s is being staged: wait for that upgrade, or unstage it", p.Staging.Archive.Title())
	case up == nil, up.Completed:
		return nil
	}
	return barred{refuseFor(up), up}
}

// barred is a refusal with the run that causes it.
type barred struct {
	error
	by *model.Upgrade
}

func (b barred) Unwrap() error { return b.error }

// BarredBy returns the open run for which err refuses another, or nil.
func BarredBy(err error) *model.Upgrade {
	b, _ := errors.AsType[barred](err)
	return b.by
}

func refuseFor(up *model.Upgrade) error {
	command := func(verb string) string { return "`" + kind.Command(up, verb) + "`" }
	what, unstage := kind.Of(up).Name(up.Archive), "end it with "+command("unstage")
	remedy := "wait for its end with `" + kind.Command(up, "status") + " --follow`"
	switch status := up.Status(); {
	case status == "failed":
		return model.Problemf(model.Conflict, "%s has failed: repair the cause that %s shows, %s, and repeat this command",
			what, command("why"), unstage)
	case status == "staged":
		remedy = "start it with " + command("start")
	case status == "finished":
		remedy = "complete it with " + command("complete")
	case up.Paused != nil:
		remedy = "resume it with " + command("resume")
	}
	return model.Problemf(model.Conflict, "%s is on record (%s) and not completed: %s; or %s", what, up.Status(), remedy, unstage)
}
