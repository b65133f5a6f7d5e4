package notify

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/internal/text/scrub"
	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/legacy"
	"github.com/theseusd/theseus/model/service"
	"github.com/theseusd/theseus/model/target"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/report"
	"github.com/theseusd/theseus/upgrader/report/view"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// dueNotices returns the messages for the runs on record and the newest ones in the history. It is
// deterministic, so all members derive the same messages. Those about a run's end or wait get their text from withText.
func dueNotices(p ledger.Picture, past ...*model.Upgrade) (all []model.Notice) {
	for _, u := range slices.Concat(past, p.Runs) {
		if u != nil && u.Started != "" {
			all = append(all, audible(u, slices.Concat(superseded(p, u), reverted(p, u), ended(p, u))...)...)
		}
	}
	for _, u := range p.Runs {
		all = append(all, audible(u, slices.Concat(approval(p, u), waiting(p, u))...)...)
	}
	return all
}

// newNotice returns a message about an upgrade. key distinguishes it from others of the same kind.
func newNotice(p ledger.Picture, u *model.Upgrade, kind, key string) model.Notice {
	sum := sha256.Sum256([]byte(strings.Join([]string{p.Cluster.ID, u.RunID(), kind, key}, "\x00")))
	return model.Notice{ID: "msg_" + hex.EncodeToString(sum[:12]), Type: kind,
		About: model.NoticeData{Cluster: p.Cluster.ID, Upgrade: u.RunID(), Service: u.Archive.Service, From: u.From, To: u.Archive.Version}}
}

func reverted(p ledger.Picture, u *model.Upgrade) (all []model.Notice) {
	for _, row := range u.Members {
		if row.Step != model.StepReverted || row.Attempt == row.Before {
			continue
		}
		n := newNotice(p, u, model.NoticeReverted, fmt.Sprint(row.Key(), " ", row.Attempt))
		n.About.Member, n.About.Reason = p.Members[row.ID].Name, row.Reason
		if row.Reason == "" && (u.Phase == model.PhaseReverting || u.Back != "") {
			n.About.Reason = rollbackReason(u)
		}
		if n.About.Member == "" {
			n.About.Member = row.ID
		}
		n.About.Service = row.Service
		n.Text = revertedText(u, row, n.About.Member) + because(legacy.CauseIn(u, scrub.WithoutQuotes(n.About.Reason)))
		all = append(all, n)
	}
	return all
}

func revertedText(u *model.Upgrade, row model.Progress, member string) string {
	one := *service.PassOf(u, row.Service)
	one.Members, one.From = []model.Progress{row}, row.From
	from, to := service.Versions(&one)
	return kind.Of(u).Reverted(row, member, to, from)
}

// ended returns the message for the upgrade's outcome. Each outcome gets a separate message, because a
// finished upgrade can still be rolled back.
func ended(p ledger.Picture, u *model.Upgrade) []model.Notice {
	s := report.Summary(*u, p.Members)
	var n model.Notice
	switch {
	case u.Phase == model.PhaseFinished:
		n = newNotice(p, u, model.NoticeFinished, "")
	case kind.Of(u).Repeats(u):
		return nil
	case s.Outcome == model.OutcomeFailed:
		n = newNotice(p, u, model.NoticeFailed, string(s.Outcome))
		n.About.Reason = s.Final
	case s.Outcome == model.OutcomeRolledBack:
		// Earlier releases report every rollback as a failure. Use the same message ID as they do, so that a new
		// leader on another version sends no duplicate.
		n = newNotice(p, u, model.NoticeFailed, string(s.Outcome))
		if u.Asked != "" {
			n.Type = model.NoticeRolledBack
		}
		n.About.Reason = report.WithRollbackCause(rollbackReason(u), u)
	default:
		return nil
	}
	n.About.Outcome = s.Outcome
	return []model.Notice{n}
}

// subject names an upgrade in a message.
func subject(u *model.Upgrade) string {
	from, to := service.Versions(u)
	text := kind.Of(u).Subject(u.Archive, from, to)
	if on := u.Options.More[model.OptionOn]; on != "" {
		text += fmt.Sprintf(" on %.200s", on)
	}
	return text
}

// rollbackReason returns why an upgrade is or was rolled back.
func rollbackReason(u *model.Upgrade) string {
	if u.Asked == "" {
		return "the upgrade failed, and on-failure is " + model.OnFailureRollback
	}
	return u.Asked + " asked for the rollback"
}

func because(reason string) string {
	if reason == "" {
		return ""
	}
	return ": " + reason
}

// waiting returns the message that a started upgrade needs an operator. Failures are reported by ended.
func waiting(p ledger.Picture, u *model.Upgrade) []model.Notice {
	if u.Phase == model.PhaseStaged || u.Phase == model.PhaseFailed {
		return nil
	}
	if report.OnlyLacksApproval(p, u) { // it has its own type of message
		return nil
	}
	w := report.Waiting(p, u)
	if w == nil {
		return nil
	}
	key := w.Since + commands(w) // include the commands, because one wait may have several successive causes
	if rollout.HoldsHost(u) {
		key = u.Wait.For + commands(w) // avoid Since, which shifts a little whenever the wait is recorded
	}
	if !w.ForOperator() {
		if report.Obstructed(u) == "" || u.Wait.Passed < report.BlockedThreshold {
			return nil
		}
		key = u.Wait.For
	}
	return []model.Notice{waitNotice(p, u, w, key)}
}

// approval returns the message that a run waits for an approval. A run has one, however often other waits come between.
func approval(p ledger.Picture, u *model.Upgrade) []model.Notice {
	asks := slices.ContainsFunc(u.Bake.Waits(), func(w model.BakeWait) bool { return w.Cause == model.BakeApproval })
	if !asks || u.Phase != model.PhaseRolling || u.Stop {
		return nil
	}
	n := newNotice(p, u, model.NoticeApproval, "")
	n.About.Choices = []string{"theseus run approve " + target.Short(u.ID) + " --dry-run"}
	return []model.Notice{n}
}

// heldUp returns a message for each run with an obstacle whose duration is not on record, such as a maintenance or a
// sick cluster. The sender measures it.
func heldUp(p ledger.Picture) (all []model.Notice) {
	for _, u := range p.Runs {
		if why := report.LastingObstacle(p, u); why != "" && report.Obstructed(u) == "" {
			all = append(all, audible(u, waitNotice(p, u, report.Waiting(p, u), why))...)
		}
	}
	return all
}

func waitNotice(p ledger.Picture, u *model.Upgrade, w *view.WaitingFor, key string) model.Notice {
	n := newNotice(p, u, model.NoticeWaiting, key)
	n.About.Reason, n.About.Choices = w.What, w.Choices
	return n
}

// superseded returns the message that the archive has moved on during a bake.
func superseded(p ledger.Picture, u *model.Upgrade) []model.Notice {
	if u.Bake == nil || len(u.Bake.Superseded) == 0 {
		return nil
	}
	n := newNotice(p, u, model.NoticeSuperseded, strings.Join(u.Bake.Superseded, ","))
	n.About.Reason = fmt.Sprintf("%.1000s", strings.Join(u.Bake.Superseded, ", "))
	n.Text = fmt.Sprintf("%s installs versions that the archive has superseded, perhaps to fix a regression: %s; "+
		"`%s` lists all, and `theseus host withhold PACKAGE=VERSION --reason TEXT` keeps one out",
		subject(u), n.About.Reason, kind.Command(u, "status"))
	return []model.Notice{n}
}

// commands returns only the commands among the choices, because the other advice changes as members catch up.
func commands(w *view.WaitingFor) (all string) {
	for _, c := range w.Options {
		if c.Command != "" {
			all += " " + c.String()
		}
	}
	return all
}

// maintenanceReminder returns one message for each whole day that a maintenance lasts.
func maintenanceReminder(p ledger.Picture, now time.Time) (all []model.Notice) {
	for _, m := range p.Maintenances {
		since := timetext.Stored(m.Since)
		days := now.Sub(since) / (24 * time.Hour)
		if since.IsZero() || days < 1 {
			continue
		}
		sum := sha256.Sum256(fmt.Appendf(nil, "%s %s %d", p.Cluster.ID, m.ID, days))
		all = append(all, model.Notice{ID: "msg_" + hex.EncodeToString(sum[:12]), Type: model.NoticeMaintenance,
			Text:  "upgrades, patches and reboots may be blocked, because " + report.MaintenanceText(p, &m),
			About: model.NoticeData{Cluster: p.Cluster.ID, Member: p.Members[m.Member].Name, Reason: m.Reason}})
	}
	return all
}
