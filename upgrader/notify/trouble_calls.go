package notify

import (
	"time"

	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
)

// callLimit is how many of the most urgent calls are announced singly, because all troubles share one record. One more names the rest.
const callLimit = 5

// addCalls adds the reasons why patching needs a person to a survey. An announced call that is absent counts as good, and not as
// gone, so that a brief gap does not open it twice.
func addCalls(seen map[troubleSubject]condition, open []model.Trouble, calls []model.OperatorCall) {
	for _, one := range open {
		if one.Call != "" {
			seen[subjectOf(one, "")] = condition{state: good}
		}
	}
	var rest []string
	for i, call := range calls {
		s := troubleSubject{kind: model.NoticePatchNeedsOperator, call: call.Key}
		if _, announced := seen[s]; announced || i < callLimit {
			seen[s] = condition{state: bad, call: call}
		} else {
			rest = append(rest, call.Key)
		}
	}
	if len(rest) > 0 {
		more := model.OperatorCall{Key: "more", Cause: "patching also needs you for " + natural.List(rest, callLimit),
			Command: "theseus status"}
		more.Text = more.Cause + ". Run `" + more.Command + "`"
		seen[troubleSubject{kind: model.NoticePatchNeedsOperator, call: more.Key}] = condition{state: bad, call: more}
	}
}

func callOpening(cluster string, call model.OperatorCall, now time.Time) (model.Trouble, model.Notice) {
	one := model.Trouble{ID: newID(), Type: model.NoticePatchNeedsOperator, Since: model.Stamp(now), Text: call.Text, Call: call.Key}
	about := model.NoticeData{Cluster: cluster, Trouble: one.ID, Upgrade: call.Run, Reason: call.Cause, Choices: []string{call.Command}}
	return one, model.Notice{ID: one.ID, Type: one.Type, Text: one.Text, About: about}
}
