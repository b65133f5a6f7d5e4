package hostreport

import (
	"encoding/csv"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/evidence"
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

// patched gives the host an old record of an update that names the id.
func patched(name, from, to string) func(*Source) {
	return func(s *Source) {
		s.Changes = append(s.Changes, model.HostChange{Ended: "2026-02",
			Packages: []model.DatedUpdate{{PackageChange: model.PackageChange{Name: name, From: from, To: to}}},
			Fixes:    []model.Fixes{{Packages: []string{name}, CVEs: []string{id}}}})
	}
}

func has(name, version string) func(*Source) {
	return func(s *Source) { s.Status.Installed[name+":amd64"] = version }
}

func changelog(name, version string, named bool) func(*Source) {
	return func(s *Source) {
		s.Mentions = append(s.Mentions, system.Mention{Package: name, Version: version, Named: named})
	}
}

// lagging gives the host another binary from the source of libssl3.
func lagging(version string) func(*Source) {
	return func(s *Source) {
		s.Mentions = append(s.Mentions, system.Mention{Package: "libcrypto", Version: version, Behind: "libssl3"})
	}
}

func all(changes ...func(*Source)) func(*Source) {
	return func(s *Source) {
		for _, change := range changes {
			change(s)
		}
	}
}

// In each case the host has installed an update that names the id, of a package from the kernel's source.
func TestReport_RunningKernel(t *testing.T) {
	const before, after = "6.8.0-45.45", "6.8.0-50.51"
	for name, c := range map[string]struct {
		updated, release string
		installed        []string // pairs of a name and a version
		want             model.HostState
	}{
		"excluded": {"linux-libc-dev", "6.8.0-45-generic", []string{"linux-image-6.8.0-45-generic", before}, model.HostPending},
		"booted":   {"linux-libc-dev", "6.8.0-50-generic", []string{"linux-image-6.8.0-50-generic", after}, model.HostInUse},
		"not booted": {"linux-libc-dev", "6.8.0-45-generic",
			[]string{"linux-image-6.8.0-45-generic", before, "linux-image-6.8.0-50-generic", after}, model.HostInstalled},
		"AWS": {"linux-tools-common", "6.8.0-1015-aws", []string{"linux-image-6.8.0-1015-aws", "6.8.0-1015.16"},
			model.HostUnknown},
		"container":     {"linux-libc-dev", "6.9.0-1-generic", nil, model.HostUnknown},
		"Proxmox":       {"proxmox-kernel-6.8", "6.8.0-45-pve", []string{"proxmox-kernel-6.8.0-45-pve-signed", before}, model.HostInstalled},
		"UEK":           {"kernel-uek-core", before + ".x86_64", nil, model.HostInstalled},
		"rt":            {"kernel-rt-core", after + ".x86_64+rt", nil, model.HostInUse},
		"rpm's headers": {"kernel-headers", before + ".x86_64", nil, model.HostPending},
		"firmware":      {"linux-firmware", "6.8.0-45-generic", nil, model.HostInUse},
	} {
		got := stateOf(fixIn(c.updated, before, after), all(patched(c.updated, before, after), has(c.updated, after), func(s *Source) {
			s.Status.Kernel = c.release
			for pair := range slices.Chunk(c.installed, 2) {
				has(pair[0], pair[1])(s)
			}
		}))
		if got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}

func TestReport_States(t *testing.T) {
	same := func(*Source) {}
	silent := func(s *Source) { s.Status = nil }
	stale := func(s *Source) { s.Status.Stale = map[string]string{"ssh": "libc6"} }
	fixed := patched("libssl3", "1", "2")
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
		"fixed":                   {fixIn("libssl3", "1", "2"), fixed, model.HostInUse},
		"fixed and silent":        {fixIn("libssl3", "1", "2"), silent, model.HostUnknown},
		"stale since a later one": {fixIn("libssl3", "1", "2"), all(fixed, stale), model.HostInUse},
		"stale since the fix": {fixIn("libssl3", "3", "4"), all(patched("libssl3", "3", "4"), has("libssl3", "4"), stale),
			model.HostInstalled},
		"old library":          {fixIn("libssl3", "1", "2"), all(fixed, lagging("1")), model.HostPending},
		"still older library":  {fixIn("libssl3", "1", "2"), all(fixed, lagging("0")), model.HostPending},
		"library with the fix": {fixIn("libssl3", "1", "2"), all(fixed, lagging("2"), changelog("libssl3", "3", true)), model.HostInUse},
		"another host's word":  {fixIn("libssl3", "1", "3"), same, model.HostUnknown},
		"own changelog":        {fixIn("libssl3", "1", "2"), changelog("libssl3", "3", true), model.HostInUse},
		"changelog without it": {fixIn("libssl3", "1", "2"), all(fixed, changelog("libssl3", "3", false)), model.HostUnknown},
		"second fix":           {fixIn("libssl3", "3", "4"), changelog("libssl3", "3", true), model.HostPending},
		"modules' changelog": {fixIn("linux-libc-dev", "5", "6"), changelog("linux-modules-6.1.0-9-amd64", "6.1.9", true),
			model.HostInUse},
		"headers' changelog":   {fixIn("linux-libc-dev", "5", "6"), changelog("linux-libc-dev", "6", true), model.HostUnknown},
		"higher branch":        {fixIn("libssl3", "1", "2"), all(fixed, has("libssl3", "3~bpo12+1")), model.HostUnknown},
		"lower branch":         {fixIn("libssl3", "4~bpo12+1", "5~bpo12+1"), same, model.HostUnknown},
		"not offered":          {fixIn("libssl3", "3", "10"), same, model.HostPending},
		"between":              {fixIn("libssl3", "2", "4"), same, model.HostUnknown},
		"other distribution":   {fixIn("libssl3", "1", "2"), func(s *Source) { s.Status.Distribution = "other" }, model.HostUnknown},
		"other package":        {fixIn("nginx", "1", "2"), same, model.HostAbsent},
		"other one, old lists": {fixIn("nginx", "1", "2"), oldLists, model.HostUnknown},
		"kernel not booted": {fixIn("linux-image-amd64", "6.1.9", "6.1.20"), patched("linux-image-amd64", "6.1.9", "6.1.20"),
			model.HostInstalled},
		"kernel booted": {fixIn("linux-image-amd64", "6.1.8", "6.1.9"), patched("linux-image-amd64", "6.1.8", "6.1.9"),
			model.HostInUse},
		"other kernel": {fixIn("linux-image-cloud-amd64", "6.1.8", "6.1.20"), same, model.HostUnknown},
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

func TestReport_PhasedUpdate(t *testing.T) {
	for reason, want := range map[string]model.HostState{system.LeftOutPhased: model.HostCurrent, system.LeftOutHeld: model.HostPending} {
		one := model.PackageChange{Name: "libssl3", From: "3", To: "4", LeftOut: reason}
		if got := stateOf(nil, func(s *Source) { s.Status.Packages = []model.PackageChange{one} }); got != want {
			t.Errorf("%s: got %s, want %s", reason, got, want)
		}
		if got := Open(model.ReportedHost{Pending: []model.DatedUpdate{{PackageChange: one}}}); got != "1 (1 "+strings.Replace(reason, "held", "left out", 1)+")" {
			t.Errorf("%s: counted as %s", reason, got)
		}
	}
}
