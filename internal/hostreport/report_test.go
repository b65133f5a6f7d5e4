package hostreport

import (
	"encoding/csv"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/internal/evidence"
	"github.com/theseusd/theseus/model"
)

const id = "CVE-2026-1234"

var now = time.Date(2026, 3, 1, 0, 0, 0, 0, time.UTC)

// stateOf reports on a healthy host with libssl3 3 that was recorded an hour ago, and changed since.
func stateOf(fix *Fix, change func(*Source)) model.HostState {
	status := func() *model.HostStatus {
		return &model.HostStatus{Enabled: true, NeedsReboot: model.NeedNo, Refreshed: model.Stamp(now), Kernel: "6.1.0-9-amd64",
			Installed: map[string]string{"libssl3:amd64": "3", "linux-image-amd64:amd64": "6.1.20", "linux-image-6.1.0-9-amd64:amd64": "6.1.9"}}
	}
	s := &Source{Status: status()}
	s.Host, _, _ = evidence.Observe(evidence.Host{Recorded: "2026-01"}, *status(), now.Add(-time.Hour))
	change(s)
	s.Update(now)
	return s.Report(model.HostReport{}, fix).State
}

func fixIn(name, from, to string) *Fix {
	fix := NewFix(id)
	fix.Learn(evidence.Host{}, []model.DatedUpdate{{PackageChange: model.PackageChange{Name: name, From: from, To: to}}},
		[]model.Fixes{{Packages: []string{name}, CVEs: []string{id}}})
	return fix
}

func TestReport_States(t *testing.T) {
	same := func(*Source) {}
	silent := func(s *Source) { s.Status = nil }
	stale := func(s *Source) { s.Status.Stale = map[string]string{"ssh": "libc6"} }
	oldLists := func(s *Source) { s.Status.Refreshed = model.Stamp(now.AddDate(0, 0, -3)) }
	for name, c := range map[string]struct {
		fix    *Fix
		change func(*Source)
		want   model.HostState
	}{
		"current":            {nil, same, model.HostCurrent},
		"silent":             {nil, silent, model.HostUnknown},
		"in a turn":          {nil, func(s *Source) { s.InTurn = true }, model.HostUnknown},
		"broken dpkg":        {nil, func(s *Source) { s.Status.Unknown = "broken" }, model.HostUnknown},
		"old lists":          {nil, oldLists, model.HostUnknown},
		"no lists":           {nil, func(s *Source) { s.Status.Refreshed = "" }, model.HostUnknown},
		"no security source": {nil, func(s *Source) { s.Status.SecurityUnknown = "none" }, model.HostUnknown},
		"held":               {nil, func(s *Source) { s.Status.Packages = []model.PackageChange{{LeftOut: "held"}} }, model.HostPending},
		"stale":              {nil, stale, model.HostInstalled},
		"may need a reboot":  {nil, func(s *Source) { s.Status.NeedsReboot = model.NeedUnknown }, model.HostInstalled},

		"id that nothing names":   {NewFix(id), same, model.HostUnknown},
		"fixed":                   {fixIn("libssl3", "1", "2"), same, model.HostInUse},
		"fixed and silent":        {fixIn("libssl3", "1", "2"), silent, model.HostUnknown},
		"stale since a later one": {fixIn("libssl3", "1", "2"), stale, model.HostInUse},
		"stale since the fix": {fixIn("libssl3", "3", "4"), func(s *Source) {
			stale(s)
			s.Status.Installed["libssl3:amd64"] = "4"
		}, model.HostInstalled},
		"not offered":          {fixIn("libssl3", "3", "10"), same, model.HostPending},
		"between":              {fixIn("libssl3", "2", "4"), same, model.HostUnknown},
		"other distribution":   {fixIn("libssl3", "1", "2"), func(s *Source) { s.Status.Distribution = "other" }, model.HostUnknown},
		"other package":        {fixIn("nginx", "1", "2"), same, model.HostAbsent},
		"other one, old lists": {fixIn("nginx", "1", "2"), oldLists, model.HostUnknown},
		"kernel not booted":    {fixIn("linux-image-amd64", "6.1.9", "6.1.20"), same, model.HostInstalled},
		"kernel booted":        {fixIn("linux-image-amd64", "6.1.8", "6.1.9"), same, model.HostInUse},
		"other kernel":         {fixIn("linux-image-cloud-amd64", "6.1.9", "6.1.20"), same, model.HostUnknown},
	} {
		if got := stateOf(c.fix, c.change); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}

func TestReport_FixTakenAwayAndNotReadYet(t *testing.T) {
	s := &Source{Status: &model.HostStatus{Enabled: true, Installed: map[string]string{"libssl3:amd64": "1"},
		Packages: []model.PackageChange{{Name: "libssl3", From: "1", To: "2"}, {Name: "other", From: "1", To: "2"}}}}
	s.Host = evidence.Host{Heard: model.Stamp(now), Installed: map[string]string{"libssl3:amd64": "2"}}
	s.Update(now)
	h := s.Report(model.HostReport{}, fixIn("libssl3", "1", "2"))
	if len(h.Pending) != 1 || len(h.Changes) != 1 || h.Changes[0].Fixes != nil || !slices.Contains(h.Why, "its latest change is not recorded yet") {
		t.Errorf("got %+v", h)
	}
}

func TestBegin_Refusals(t *testing.T) {
	for q, want := range map[Query]string{
		{Since: "2027"}: "in the future", {Since: "2026-02", Until: "2026-01"}: "is not after",
		{Until: "soon"}: "option until", {CVE: "DSA-5724-1"}: "not a CVE id",
	} {
		if _, err := Begin(q, now); model.KindOf(err) != model.Malformed || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: %v", q, err)
		}
	}
}

// filledWith returns a report that has text wherever a package or a user can put it.
func filledWith(text string, ids int) model.HostReport {
	updates := []model.DatedUpdate{{PackageChange: model.PackageChange{Name: text, From: text, To: text, LeftOut: text}}}
	fixes := []model.Fixes{{Packages: []string{text}, CVEs: slices.Repeat([]string{id}, ids), Unknown: text}}
	return model.HostReport{On: text, Hosts: []model.ReportedHost{{Name: text, Labels: model.Labels{text: text}, Why: []string{text},
		Distribution: text, Kernel: text, Pending: updates, Fixes: fixes,
		Changes: []model.HostChange{{By: text, Run: text, Failure: text, Booted: text, Packages: updates}}}}}
}

func TestHTML_TextStaysText(t *testing.T) {
	var out strings.Builder
	err := HTML(&out, filledWith(`"><script>x</script>`, 20))
	if page := out.String(); err != nil || strings.Contains(page, "<script") || strings.Count(page, id) != 20 {
		t.Errorf("%v: %s", err, page)
	}
}

func TestCSV_NoFormulas(t *testing.T) {
	for _, text := range []string{"=1+1", "+1", "-1", "@SUM(1)", " \t=1", "a;=1", "a\r\n=1", `","=1`} {
		var out strings.Builder
		if err := CSV(&out, filledWith(text, 3000)); err != nil {
			t.Fatal(err)
		}
		rows, err := csv.NewReader(strings.NewReader(out.String())).ReadAll()
		if err != nil || strings.Count(out.String(), id) != 3000 {
			t.Fatalf("%q: ids are missing, or %v", text, err)
		}
		for _, cell := range slices.Concat(rows...) {
			for _, part := range strings.FieldsFunc(cell, func(r rune) bool { return r == ';' || r == '\n' }) {
				if strings.IndexAny(strings.TrimSpace(part), "=+-@") == 0 || len(cell) > 32767 {
					t.Errorf("%q: the cell %.80q", text, cell)
				}
			}
		}
	}
}
