package metrics

import (
	"errors"
	"flag"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/theseusd/theseus/cluster/consensus"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/report"
)

var update = flag.Bool("update", false, "write the golden files")

// scripted is a fake member whose values the test sets.
type scripted struct {
	state   consensus.State
	quorum  bool
	asked   bool
	size    store.Size
	figures report.Figures
	broken  error // returned by Size
}

func (s scripted) Connections() int { return 3 }
func (s scripted) LostLines() int64 { return 4 }
func (s scripted) Certificates() map[string]time.Time {
	return map[string]time.Time{"ca": at(30), "member": at(20)}
}
func (s scripted) State() consensus.State           { return s.state }
func (s scripted) Quorum() (there, known bool)      { return s.quorum, s.asked }
func (s scripted) Size() (store.Size, error)        { return s.size, s.broken }
func (s scripted) Figures() (report.Figures, error) { return s.figures, s.broken }

func (scripted) View(func(*fsm.View) error) error { return errUnscripted }

// errUnscripted fails the reads whose metrics other tests cover.
var errUnscripted = errors.New("not scripted")

func at(seconds int) time.Time { return time.Unix(1_800_000_000+int64(seconds), 0) }

// scraped returns a scrape without the Go and process metrics.
func scraped(t *testing.T, r *Registry) string {
	t.Helper()
	text, err := r.Text()
	if err != nil {
		t.Fatal(err)
	}
	var ours []string
	for _, line := range strings.SplitAfter(string(text), "\n") {
		if strings.Contains(line, "theseus_") {
			ours = append(ours, line)
		}
	}
	return strings.Join(ours, "")
}

func opened(s scripted) *Registry {
	r := New()
	r.Open(Sources{Self: model.Member{ID: "1", Name: "n1", Version: "1.1.0", Image: "sha256:ab"}, Process: s, Cluster: s, Status: s,
		Records:  s,
		Restart:  func() (*model.Job, error) { return nil, errUnscripted },
		Patching: func(time.Time) (model.Patching, error) { return model.Patching{}, errUnscripted },
		Checks:   func() map[string]bool { return map[string]bool{"store": true, "leader": s.state.Leader != ""} }})
	return r
}

// The second of three members has the turn; the first was reverted once.
func TestScrape_DuringUpgrade(t *testing.T) {
	r := opened(scripted{
		state:  consensus.State{Term: 7, Committed: 41, Applied: 40, Last: 42, Leader: "3", Silent: 250 * time.Millisecond, Members: 3, Voters: 3},
		quorum: true, asked: true,
		size: store.Size{Records: 1 << 20, Log: 2 << 20, Archives: 3 << 20, Free: 4 << 30, Disk: 5 << 30},
		figures: report.Figures{Version: "1.0.0",
			Members: []report.MemberFigures{
				{ID: "1", Name: "n1", Version: "1.1.0", Step: model.StepDone, Reverted: true, Took: 1500 * time.Millisecond},
				{ID: "2", Name: "n2", Version: "1.0.0", Step: model.StepDraining, Turn: at(5)},
				{ID: "3", Name: "n3", Version: "1.0.0", Step: model.StepWaiting}},
			Upgrade: &report.UpgradeFigures{From: "1.0.0", To: "1.1.0", Status: "working", Phase: "rolling", Progress: 0.3, Stuck: true,
				Began: at(0), Ended: at(9), Turn: time.Minute}},
	})
	r.Began()
	r.Began()
	r.Ended("GET", "/api/v3/info", 200, 30*time.Millisecond)
	golden(t, "upgrade.txt", scraped(t, r))
}

// An unknown value is omitted, not reported as 0.
func TestScrape_OmitsUnknownValues(t *testing.T) {
	golden(t, "unknown.txt", scraped(t, opened(scripted{state: consensus.State{Silent: -1}, broken: errors.New("the disk does not answer")})))
	if got := scraped(t, New()); strings.Count(got, "\n") != 3 || !strings.Contains(got, "in_flight 0") {
		t.Errorf("metrics before Open:\n%s", got)
	}
}

// This process plays the new binary that the member has restarted into.
func TestScrape_Downtime(t *testing.T) {
	left := func(step model.Step) string {
		return scraped(t, opened(scripted{figures: report.Figures{Members: []report.MemberFigures{
			{ID: "1", Name: "n1", Step: step, Since: time.Now().Add(-time.Hour)}}}}))
	}
	const series = "\ntheseus_out_of_service_seconds 360"
	if got := left(model.StepLeaving); !strings.Contains(got, series) {
		t.Errorf("it lacks %q:\n%s", series, got)
	}
	if got := left(model.StepDone); strings.Contains(got, "out_of_service") {
		t.Errorf("downtime reported without a restart:\n%s", got)
	}
}

func golden(t *testing.T, name, got string) {
	t.Helper()
	path := "testdata/" + name
	if *update {
		if err := os.WriteFile(path, []byte(got), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(string(want), got); diff != "" {
		t.Errorf("%s (-update writes it): %s", path, diff)
	}
}
