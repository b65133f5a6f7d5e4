package simulation

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/control"
	"github.com/theseusd/theseus/upgrader/drive"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/node"
	"github.com/theseusd/theseus/upgrader/node/nodetest"
	"github.com/theseusd/theseus/upgrader/notify"
	patchjob "github.com/theseusd/theseus/upgrader/patch"
	"github.com/theseusd/theseus/upgrader/report"
	"github.com/theseusd/theseus/upgrader/report/view"
)

// This file requires that all places agree on whether a run needs a person, and that a service which a run has left
// down needs one. Each place is read through the code that serves it.

var everyStep = flag.Bool("every-step", false, "judge 'needs you' after every command")

// The distance between two judged commands without that flag, with which a test takes up to four times as long.
const (
	storyStride = 13
	longStride  = 93
)

// longTests use longStride.
var longTests = regexp.MustCompile(`^TestStress|^TestYear|_Sweep`)

// needsJudge is a member that only reads. Its caller holds the world's lock.
type needsJudge struct {
	nodetest.NoCluster
	nodetest.NoRecords
	w        *world
	stride   uint64 // it judges every nth command, and each that changes a phase
	sender   *notify.Sender
	queued   map[string]model.Notice // the newest message of each try; a receiver may get it at any later step
	posted   model.Notice
	patching *model.Patching // of this step, once it has been read
}

// answers holds what each place says about one run.
type answers map[string]bool

func newNeedsJudge(t *testing.T, w *world) *needsJudge {
	j := &needsJudge{w: w, stride: storyStride, queued: map[string]model.Notice{}}
	j.sender = notify.New(&node.Node{Records: j}, j, j)
	switch {
	case *everyStep:
		j.stride = 1
	case longTests.MatchString(t.Name()):
		j.stride = longStride
	}
	return j
}

func (w *world) checkNeeds() {
	w.needs.patching = nil
	if err := w.needs.check(); err != nil {
		w.fail("needs a person: %v", err)
	}
}

func (j *needsJudge) check() error {
	if err := j.queueMessages(); err != nil {
		return err
	}
	reader := &control.Status{Node: &node.Node{Records: j, Cluster: j}, Comparer: &drive.Comparer{}, Calls: j.calls}
	needed, err := j.checkRecorded(reader)
	if err != nil {
		return err
	}
	if err := j.checkPast(reader); err != nil || needed {
		return err
	}
	return j.checkLeftDown(reader)
}

func (j *needsJudge) queueMessages() error {
	all, err := j.sender.RehearseQueue()
	ofRun := []string{model.NoticeFailed, model.NoticeWaiting, model.NoticeRolledBack, model.NoticeFinished}
	for _, n := range all {
		if slices.Contains(ofRun, n.Type) { // the other types have a fixed answer
			j.queued[n.About.Upgrade] = n
		}
	}
	return err
}

// checkRecorded compares the places for the runs on record, and reports whether one of them needs a person.
func (j *needsJudge) checkRecorded(reader *control.Status) (needed bool, err error) {
	figures, err := reader.Figures()
	if err != nil {
		return false, err
	}
	list, err := reader.Runs(false)
	if err != nil {
		return false, err
	}
	for i, up := range j.w.Runs {
		said, err := j.ask(reader, up)
		if err != nil {
			return false, err
		}
		said["headline"] = slices.ContainsFunc(list, func(r model.Run) bool { return r.ID == up.ID && r.NeedsOperator })
		said["run_needs_operator"] = figures.Runs[i].Stuck
		if up == j.w.Default() {
			said["upgrade_needs_operator"] = figures.Upgrade.Stuck
		}
		if err := j.compare(up, said); err != nil {
			return false, err
		}
		needed = needed || said["screen"]
	}
	return needed, nil
}

// checkPast compares the places for the newest try in the history, which has no metric.
func (j *needsJudge) checkPast(reader *control.Status) error {
	history, err := j.w.records.View().History()
	if err != nil || len(history) == 0 || j.w.ByID(history[0].ID) != nil {
		return err
	}
	up := &history[0]
	said, err := j.ask(reader, up)
	if err != nil {
		return err
	}
	item, err := report.ReadHistoryItem(j, j.calls, up.RunID())
	if err != nil {
		return err
	}
	said["history"] = item.Summary.NeedsYou
	return j.compare(up, said)
}

// ask returns the answers of a run's profile and of its message.
func (j *needsJudge) ask(reader *control.Status, up *model.Upgrade) (answers, error) {
	profile, err := reader.ProfileOf(up.RunID())
	if err != nil {
		return nil, err
	}
	said, err := answersOf(profile)
	n, queued := j.queued[up.RunID()]
	if err != nil || !queued {
		return said, err
	}
	if err := j.sender.RehearseSend(context.Background(), n); err != nil {
		return nil, err
	}
	said["webhook"] = j.posted.About.NeedsOperator
	said["webhook's text"] = strings.Contains(j.posted.Text, view.NeedsYouLine(true))
	return said, nil
}

// answersOf reads a profile as the CLI, a script and the dashboard do.
func answersOf(profile model.Profile) (answers, error) {
	sent, err := json.Marshal(profile)
	if err != nil {
		return nil, err
	}
	run, err := view.Decode(sent)
	if err != nil {
		return nil, err
	}
	return answers{"screen": view.Summarize(run).NeedsYou, "param": profile.Params["needs-operator"] == true,
		"dashboard": run.Summary.NeedsYou}, nil
}

func (j *needsJudge) compare(up *model.Upgrade, said answers) error {
	if up.Archive.Hosts != nil {
		// The headline of the view Updates counts the calls, which may be about other things, and the open runs.
		calls, err := j.calls(time.Now())
		if err != nil {
			return err
		}
		named := slices.ContainsFunc(calls, func(call model.OperatorCall) bool { return call.Run == up.ID })
		if named || len(calls) == 0 {
			counted := !up.Completed && said["headline"]
			said["headline of Updates"] = named || counted
		}
	}
	for _, answer := range said {
		if answer != said["screen"] {
			return fmt.Errorf("the places disagree about the run %s in the phase %s: %v", up.RunID(), up.Phase, said)
		}
	}
	return nil
}

// checkLeftDown runs if no run on record needs a person.
func (j *needsJudge) checkLeftDown(reader *control.Status) error {
	atWork := func(up *model.Upgrade) bool { return up.Status() == "working" } // it may be the repair
	if len(j.w.leftDown) == 0 || slices.ContainsFunc(j.w.Runs, atWork) || len(j.w.Maintenances) > 0 {
		return nil
	}
	ofHosts, err1 := j.calls(time.Now())
	ofServices, err2 := reader.ServiceCalls()
	if err := errors.Join(err1, err2); err != nil || len(ofHosts)+len(ofServices) > 0 {
		return err
	}
	return fmt.Errorf("a run has left a service down, and nobody is needed: %v", j.w.leftDown)
}

func (j *needsJudge) Patching(now time.Time) (model.Patching, error) {
	if j.patching == nil {
		calls, err := (&patchjob.Service{Node: &node.Node{Records: j}}).Calls(now)
		if err != nil {
			return model.Patching{}, err
		}
		j.patching = &model.Patching{Calls: calls}
	}
	return *j.patching, nil
}

func (j *needsJudge) calls(now time.Time) ([]model.OperatorCall, error) {
	p, err := j.Patching(now)
	return p.Calls, err
}

func (j *needsJudge) Send(_ context.Context, _ model.Receiver, n model.Notice) error {
	j.posted = n
	return nil
}

func (j *needsJudge) View(read func(*fsm.View) error) error { return read(j.w.records.View()) }
func (j *needsJudge) KeptPicture() ledger.Picture           { return j.w.Picture }
func (j *needsJudge) Applied() uint64                       { return j.w.applied }
func (*needsJudge) Changed() <-chan struct{}                { return nil }
func (*needsJudge) Unable() map[string]string               { return nil }
func (*needsJudge) NoLeader() string                        { return "" }

func (*needsJudge) Voters() []string { return nil }
