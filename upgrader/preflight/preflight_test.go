package preflight

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/sys/unix"

	"github.com/theseusd/theseus/internal/os/child"
	"github.com/theseusd/theseus/internal/testrig/needs"
	"github.com/theseusd/theseus/model"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// fakeMachine returns a Machine whose proc and sys are directories that the test fills.
func fakeMachine(t *testing.T) Machine {
	t.Helper()
	dir := t.TempDir()
	m := Machine{Data: filepath.Join(dir, "data"), Proc: filepath.Join(dir, "proc"), Sys: filepath.Join(dir, "sys")}
	for _, d := range []string{m.Data, m.Proc, m.Sys} {
		check(t, os.Mkdir(d, 0o700))
	}
	m.writeFile(t, m.Proc+"/meminfo", "MemTotal:        4028432 kB\nMemFree:   120 kB\n")
	return m
}

func (m Machine) writeFile(t *testing.T, path, text string) {
	t.Helper()
	check(t, os.MkdirAll(filepath.Dir(path), 0o700))
	check(t, os.WriteFile(path, []byte(text), 0o600))
}

// brief formats findings and omits advice, which depends on the test host.
func brief(found []model.Finding) (all []string) {
	for _, f := range found {
		if f.Severity != model.Advice {
			all = append(all, fmt.Sprintf("%s %s %s/%s", f.Severity, f.Name, f.Measured, f.Limit))
		}
	}
	return all
}

func TestHostChecks_HealthyMachine(t *testing.T) {
	m := fakeMachine(t)
	if found := brief(m.Look(Needs{Room: 1 << 20, Memory: 3 << 30})); found != nil {
		t.Errorf("found %v", found)
	}
	left, err := os.ReadDir(m.Data)
	check(t, err)
	if len(left) > 0 {
		t.Errorf("left %v", left)
	}
}

func TestMemory_RealHost(t *testing.T) {
	m := Here(t.TempDir())
	found := brief(m.Memory(1 << 62))
	if len(found) != 1 || strings.HasPrefix(found[0], "hard memory /") {
		t.Errorf("found %v", found)
	}
}

func TestMemory_Threshold(t *testing.T) {
	m := fakeMachine(t)
	for need, want := range map[uint64][]string{
		0: nil, 4028432 << 10: nil, 4028433 << 10: {"hard memory 3934 MiB/3934 MiB"}, 8 << 30: {"hard memory 3934 MiB/8192 MiB"},
	} {
		if diff := cmp.Diff(want, brief(m.Memory(need))); diff != "" {
			t.Errorf("%d: %s", need, diff)
		}
	}
	m.writeFile(t, m.Proc+"/meminfo", "MemFree: 1 kB\n")
	if diff := cmp.Diff([]string{"hard memory /1 MiB"}, brief(m.Memory(1<<20))); diff != "" {
		t.Error(diff)
	}
}

func TestHostChecks_SmallFileSystem(t *testing.T) {
	needs.Root(t)
	m := fakeMachine(t)
	check(t, unix.Mount("tmpfs", m.Data, "tmpfs", 0, "size=8m,nr_inodes=80"))
	t.Cleanup(func() { check(t, unix.Unmount(m.Data, unix.MNT_DETACH)) })
	if found := brief(m.Look(Needs{Room: 8 << 20})); found != nil {
		t.Errorf("empty file system: found %v", found)
	}
	for i := range 30 {
		check(t, os.Symlink("x", filepath.Join(m.Data, fmt.Sprint(i))))
	}
	want := []string{"hard disk 8 MiB/9 MiB", "hard inodes 49/64"}
	if diff := cmp.Diff(want, brief(m.Look(Needs{Room: 8<<20 + 1}))); diff != "" {
		t.Error(diff)
	}
	m.writeFile(t, m.Data+"/filler", strings.Repeat("x", 8<<20))
	found := m.Look(Needs{})
	if len(found) < 2 || found[1].Name != ReadOnly || !strings.Contains(found[1].Remedy, "disk space") {
		t.Errorf("full file system: found %v", found)
	}
}

func TestHostChecks_UnwritableDirectory(t *testing.T) {
	needs.Root(t)
	m := fakeMachine(t)
	check(t, unix.Mount("tmpfs", m.Data, "tmpfs", unix.MS_RDONLY, ""))
	t.Cleanup(func() { check(t, unix.Unmount(m.Data, unix.MNT_DETACH)) })
	found := m.checkWrites()
	if len(found) != 1 || found[0].Name != ReadOnly || found[0].Severity != model.Hard || !strings.Contains(found[0].Remedy, "mount the file system writable") {
		t.Errorf("found %v", found)
	}
	gone := Here(filepath.Join(m.Data, "not-there"))
	if diff := cmp.Diff([]string{"hard disk /", "hard read-only /"}, brief(gone.Look(Needs{}))); diff != "" {
		t.Error(diff)
	}
}

func TestSlowDisk_JudgedByMedian(t *testing.T) {
	const quick, long = time.Millisecond, 300 * time.Millisecond
	if found := slow([]time.Duration{quick, long, quick, long, quick}); found != nil {
		t.Errorf("found %v", found)
	}
	found := slow([]time.Duration{long, quick, long})
	if len(found) != 1 || found[0].Name != DiskLatency || found[0].Severity != model.Advice || found[0].Measured != "300ms" || found[0].Limit != "100ms" {
		t.Errorf("found %v", found)
	}
}

func TestDiskErrors_ReadFromExt4Counter(t *testing.T) {
	m := fakeMachine(t)
	var st unix.Stat_t
	check(t, unix.Stat(m.Data, &st))
	if found := m.errors(); found != nil {
		t.Errorf("without a device: %v", found)
	}
	check(t, os.MkdirAll(m.Sys+"/dev/block", 0o700))
	check(t, os.Symlink("../../devices/pci0/block/sda/sda1", fmt.Sprintf("%s/dev/block/%d:%d", m.Sys, unix.Major(st.Dev), unix.Minor(st.Dev))))
	if found := m.errors(); found != nil {
		t.Errorf("without a count: %v", found)
	}
	for count, want := range map[string][]string{"0\n": nil, "3\n": {"soft disk-errors 3/0"}} {
		m.writeFile(t, m.Sys+"/fs/ext4/sda1/errors_count", count)
		if diff := cmp.Diff(want, brief(m.errors())); diff != "" {
			t.Errorf("%q: %s", count, diff)
		}
	}
}

func TestClock_UnsynchronisedIsReported(t *testing.T) {
	for _, c := range []struct {
		state  int
		status int32
		found  bool
	}{{unix.TIME_OK, 0, false}, {unix.TIME_ERROR, 0, true}, {unix.TIME_OK, unix.STA_UNSYNC, true}} {
		found := unsynchronised(c.state, unix.Timex{Status: c.status, Maxerror: 16_000_000})
		if (len(found) == 1) != c.found || c.found && (found[0].Severity != model.Advice || found[0].Measured != "an error of up to 16s") {
			t.Errorf("%+v: %v", c, found)
		}
	}
}

// reading returns a Reading for a member whose clock is ahead by off. The parameters there and back are the
// network delays in each direction, and the member takes 3 s to respond.
func reading(member string, off, there, back time.Duration) Reading {
	asked := time.Date(2026, 11, 21, 12, 0, 0, 0, time.UTC)
	const processing = 3 * time.Second
	return Reading{Member: member, Asked: asked, Heard: asked.Add(there + off), Said: asked.Add(there + off + processing), Answered: asked.Add(there + processing + back)}
}

func TestClockOffsets_NameMembersAheadOrBehind(t *testing.T) {
	const ms = time.Millisecond
	for _, c := range []struct {
		name     string
		readings []Reading
		want     []string
	}{
		{"alone", []Reading{reading("n1", 0, 0, 0)}, nil},
		{"in sync", []Reading{reading("n1", 0, 0, 0), reading("n2", 400*ms, ms, ms), reading("n3", -90*ms, ms, ms)}, nil},
		{"one ahead", []Reading{reading("n1", 0, 0, 0), reading("n2", time.Hour, ms, ms), reading("n3", 0, ms, ms)}, []string{"n2 ahead of 1h0m0s"}},
		{"one behind", []Reading{reading("n1", 0, 0, 0), reading("n2", -time.Minute, ms, ms), reading("n3", 0, ms, ms)}, []string{"n2 behind 1m0s"}},
		{"the caller is ahead", []Reading{reading("n1", 0, 0, 0), reading("n2", -time.Hour, ms, ms), reading("n3", -time.Hour, ms, ms)}, []string{"n1 ahead of 1h0m0s"}},
		{"two of four ahead", []Reading{reading("n1", 0, 0, 0), reading("n2", time.Hour, 0, 0), reading("n3", 2*time.Hour, 0, 0), reading("n4", 0, 0, 0)},
			[]string{"n2 ahead of 1h0m0s", "n3 ahead of 2h0m0s"}},
		{"within the margin of a slow link", []Reading{reading("n1", 0, 0, 0), reading("n2", 0, 2*time.Second, 0)}, nil},
		{"beyond the margin of a slow link", []Reading{reading("n1", 0, 0, 0), reading("n2", 5*time.Second, 2*time.Second, 0)}, []string{"n2 ahead of 6s"}},
	} {
		var got []string
		for _, f := range Offsets(c.readings) {
			where := "behind"
			if strings.Contains(f.What, "ahead of") {
				where = "ahead of"
			}
			got = append(got, f.Member+" "+where+" "+f.Measured)
		}
		if diff := cmp.Diff(c.want, got); diff != "" {
			t.Errorf("%s: %s", c.name, diff)
		}
	}
}

func TestCompanions_CheckedAgainstVersionRange(t *testing.T) {
	rules := map[string]string{"mke": ">= 3.4, < 3.6"}
	for _, c := range []struct {
		value any
		want  []string
	}{
		{"3.5.0", nil}, {"3.4", nil}, {"v3.5.9", nil},
		{nil, []string{"soft companion not set/>= 3.4, < 3.6"}},
		{"3.6.0", []string{"soft companion 3.6.0/>= 3.4, < 3.6"}},
		{"three", []string{"soft companion three/>= 3.4, < 3.6"}},
		{3.5, []string{"soft companion 3.5/>= 3.4, < 3.6"}},
	} {
		found := Companions(rules, map[string]any{"mke": c.value})
		if diff := cmp.Diff(c.want, brief(found)); diff != "" {
			t.Errorf("%v: %s", c.value, diff)
		}
	}
	found := Companions(rules, nil)
	if len(found) != 1 || !strings.Contains(found[0].Remedy, "theseus profiles set theseus-companions param mke to 3.5.0") {
		t.Errorf("found %v", found)
	}
	if found := Companions(map[string]string{"mke": "new"}, map[string]any{"mke": "3.5.0"}); len(found) != 1 {
		t.Errorf("found %v", found)
	}
}

func TestSettings_CheckedAgainstRequiredValues(t *testing.T) {
	rules := map[string]string{"read-only": "true", "workers": "5", "mode": "fast"}
	if found := Settings(rules, map[string]any{"read-only": true, "workers": 5.0, "mode": "fast"}); found != nil {
		t.Errorf("found %v", found)
	}
	want := []string{"soft setting not set/fast", "soft setting false/true", "soft setting 50/5"}
	if diff := cmp.Diff(want, brief(Settings(rules, map[string]any{"read-only": false, "workers": 50.0}))); diff != "" {
		t.Error(diff)
	}
}

func TestBackupDue(t *testing.T) {
	now := time.Date(2026, 11, 21, 12, 0, 0, 0, time.UTC)
	const day = 24 * time.Hour
	for _, c := range []struct {
		most, age time.Duration
		some      bool
		want      string
	}{
		{day, day, true, ""}, {0, 300 * day, true, ""},
		{day, day + time.Minute, true, "soft 24h1m0s old/24h0m0s"},
		{day, 0, false, "soft none/24h0m0s"},
		{0, 0, false, "advice none/one"},
	} {
		got := ""
		for _, f := range BackupDue(c.most, now.Add(-c.age), c.some, now) {
			got += fmt.Sprintf("%s %s/%s", f.Severity, f.Measured, f.Limit)
		}
		if got != c.want {
			t.Errorf("%+v: %s", c, got)
		}
	}
}

func TestHostChecks_MissingLandlockOrCgroup(t *testing.T) {
	m := Here(t.TempDir())
	missing := child.Lacking() // on the test host
	for _, programs := range []bool{false, true} {
		found := 0
		for _, f := range m.Look(Needs{Programs: programs}) {
			if f.Name == Confinement {
				found++
			}
		}
		if want := programs && len(missing) > 0; (found == 1) != want || found > 1 {
			t.Errorf("programs %t, missing %q: %d findings", programs, missing, found)
		}
	}
	found := unconfined([]string{"no Landlock", "no control group"})
	if len(found) != 1 || found[0].Severity != model.Advice || !strings.HasSuffix(found[0].What, ": no Landlock; no control group") {
		t.Errorf("found %+v", found)
	}
}
