package control

import (
	"errors"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
)

// RefuseOpen returns the error for a start that up prevents, or nil if up is nil or completed.
func RefuseOpen(up *model.Upgrade) error {
	if up == nil || up.Completed {
		return nil
	}
	return barred{refuseFor(up), up}
}

func refuseStaging(s *model.Staging) error {
	return model.Problemf(model.Conflict, "%s is being staged: wait for that upgrade, or unstage it", s.Archive.Title())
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
