package notify

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"strings"
	"time"

	"github.com/theseusd/theseus/internal/kind"
	"github.com/theseusd/theseus/internal/service/pass"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/report"
)

// stuck is how long something blocks an upgrade before an operator receives a message: most of it
// passes.
const stuck = 5 * time.Minute

// occasions are the messages that are due by the records: the upgrade on record, and the one that
// was put into the history last. Every member makes the same of the same records.
func occasions(p ledger.Picture, past *model.Upgrade) (all []model.Notice) {
	for _, u := range []*model.Upgrade{past, p.Upgrade} {
		if u != nil && u.Started != "" {
			all = append(append(all, reverted(p, u)...), ended(p, u)...)
		}
	}
	if p.Upgrade != nil {
		all = append(all, waiting(p)...)
	}
	return all
}

// about is a message about an upgrade; what makes it another one than the others is in the key.
func about(p ledger.Picture, u *model.Upgrade, kind, key string) model.Notice {
	sum := sha256.Sum256([]byte(strings.Join([]string{p.Cluster.ID, u.RunID(), kind, key}, "\x00")))
	return model.Notice{ID: "msg_" + hex.EncodeToString(sum[:12]), Type: kind,
		About: model.NoticeData{Cluster: p.Cluster.ID, Upgrade: u.RunID(), Service: u.Archive.Service, From: u.From, To: u.Archive.Version}}
}

func reverted(p ledger.Picture, u *model.Upgrade) (all []model.Notice) {
	for _, row := range u.Members {
		if row.Step != model.StepReverted || row.Attempt == row.Before {
			continue
		}
		n := about(p, u, model.NoticeReverted, fmt.Sprint(row.Key(), " ", row.Attempt))
		n.About.Member, n.About.Reason = p.Members[row.ID].Name, row.Reason
		if row.Reason == "" && (u.Phase == model.PhaseReverting || u.Back != "") {
			n.About.Reason = whyBack(u)
		}
		if n.About.Member == "" {
			n.About.Member = row.ID
		}
		n.About.Service = row.Service
		n.Text = revertedText(u, row, n.About.Member) + because(n.About.Reason)
		all = append(all, n)
	}
	return all
}

func revertedText(u *model.Upgrade, row model.Progress, member string) string {
	one := *pass.Of(u, row.Service)
	one.Members, one.From = []model.Progress{row}, row.From
	from, to := pass.Versions(&one)
	return kind.Of(u).Reverted(row, member, to, from)
}

// ended is one message for each way in which the upgrade has ended: one that has finished can be
// rolled back later.
func ended(p ledger.Picture, u *model.Upgrade) []model.Notice {
	s := report.Summary(*u, p.Members)
	var n model.Notice
	switch {
	case u.Phase == model.PhaseFinished:
		n = about(p, u, model.NoticeFinished, "")
		n.Text = fmt.Sprintf("%s has finished: %s", subject(u), s.Final)
	case s.Outcome == model.OutcomeFailed:
		n = about(p, u, model.NoticeFailed, string(s.Outcome))
		n.About.Reason = s.Final
		n.Text = fmt.Sprintf("%s has failed", subject(u)) + because(s.Final)
	case s.Outcome == model.OutcomeRolledBack:
		// Released members call every rollback a failure. With their id, a change of leader
		// between versions does not announce a rollback twice.
		n = about(p, u, model.NoticeFailed, string(s.Outcome))
		if u.Asked != "" {
			n.Type = model.NoticeRolledBack
		}
		n.About.Reason = whyBack(u)
		n.Text = fmt.Sprintf("%s was rolled back", subject(u)) + because(n.About.Reason)
	default:
		return nil
	}
	n.About.Outcome = s.Outcome
	return []model.Notice{n}
}

// subject names an upgrade in a message.
func subject(u *model.Upgrade) string {
	from, to := pass.Versions(u)
	return kind.Of(u).Subject(u.Archive, from, to)
}

// whyBack is why an upgrade is rolled back, or was.
func whyBack(u *model.Upgrade) string {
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

// waiting is the message that an upgrade which was started does not continue without an operator.
// That it failed is said by another one.
func waiting(p ledger.Picture) []model.Notice {
	u := p.Upgrade
	if u.Phase == model.PhaseStaged || u.Phase == model.PhaseFailed {
		return nil
	}
	w := report.Waiting(p)
	if w == nil {
		return nil
	}
	key := w.Since + commands(w) // since then it may have waited for more than one thing
	if !w.ForOperator() {
		if w.Why == "" || u.Wait.Passed < stuck {
			return nil
		}
		key = u.Wait.For
	}
	n := about(p, u, model.NoticeWaiting, key)
	n.About.Reason, n.About.Choices = w.What, w.Choices
	n.Text = fmt.Sprintf("%s waits for %s", subject(u), w.What)
	for _, c := range w.Choices {
		n.Text += "\n- " + c
	}
	return []model.Notice{n}
}

// commands are those that an operator can choose from: the advice beside them changes while members follow.
func commands(w *report.WaitingFor) (all string) {
	for _, c := range w.Choices {
		if strings.HasPrefix(c, "theseus ") {
			all += " " + c
		}
	}
	return all
}
