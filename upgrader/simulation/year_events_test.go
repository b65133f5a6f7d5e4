//go:build !race || sweep

package simulation

import (
	"bytes"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/spec"
	"github.com/theseusd/theseus/store/export"
	"github.com/theseusd/theseus/store/fsm"
)

// This file has the events of a year, other than bad versions.

func (y *year) powerOn(m *member) {
	y.note(m.id, "is switched on")
	m.returns = time.Now()
	y.woke = time.Now()
	y.showDefects(m)
	y.start(m.instances[0], time.Second)
}

func (y *year) offFor(m *member, meanwhile func()) {
	y.note(m.id, "is shut down")
	y.powerOff(m, offTime)
	meanwhile()
	y.powerOn(m)
}

// crash cuts a host's power, so that its daemon cannot tidy its directory.
func (y *year) crash(m *member) {
	y.note(m.id, "crashes")
	for _, up := range y.Runs {
		if spec.Baking(up) {
			y.crashes[up.ID+m.id]++
		}
	}
	saved := filepath.Join(y.t.TempDir(), "data")
	if err := os.CopyFS(saved, os.DirFS(m.dir)); err != nil {
		y.fail("%v", err)
	}
	y.powerOff(m, rebootTime)
	m.dir = saved
	y.waitFor(rebootTime + 12*time.Second)
}

func (y *year) stopByHand(m *member, d time.Duration) {
	y.note(m.id, "has db stopped by hand")
	in := m.instances[0]
	in.stoppedByHand = true
	y.pass(d)
	in.stoppedByHand = false
	y.start(in, 0)
}

// reimage replaces an observer by a new member with its labels and the first versions.
func (y *year) reimage(m *member) {
	y.note(m.id, "is re-imaged")
	labels := y.Labels[m.id]
	y.powerOff(m, 2*time.Second)
	y.must(fsm.OpMemberRemove, fsm.MemberRemove{ID: m.id})
	y.pass(time.Second)
	m.id += "b"
	m.dir = y.t.TempDir()
	absent := m.absent
	m.packageState = newPackageState(m.platform)
	m.absent = absent
	m.note = nil
	y.refresh(m)
	y.powerOn(m)
	y.pass(3 * time.Second)
	y.must(fsm.OpHostsLabel, fsm.HostsLabel{Members: []string{m.id}, Set: labels})
}

// updateUnattended lets another tool install the latest version of a package, if it is a good one.
func (y *year) updateUnattended(m *member, name string) {
	if n := y.offered(name); n > m.versions[name] && y.archive[name][n].defect == "" {
		y.byHand(m, name, n)
	}
}

// restore replaces Theseus by a new cluster, into which it restores a backup. The hosts keep their packages.
func (y *year) restore() {
	y.note("restore")
	y.judge.noteRestore()
	var file bytes.Buffer
	header := model.BackupHeader{Format: export.BackupFormat, Cluster: "c", Version: "1.0.0", Level: fsm.Level}
	if _, err := y.records.View().WriteBackup(&file, header); err != nil {
		y.fail("back up: %v", err)
	}
	put := fsm.RestorePut{ID: "r"}
	found, err := export.ReadBackup(&file, func(_ model.BackupHeader, r export.Record) error {
		put.Records = append(put.Records, r)
		return nil
	})
	if err != nil {
		y.fail("read the backup: %v", err)
	}
	for _, m := range y.members {
		y.stop(m, 2*time.Second)
		m.dir = y.t.TempDir()
	}
	y.pass(time.Second)
	y.records, y.spare = y.spare, nil
	y.initCluster()
	y.pass(3 * time.Second)
	y.must(fsm.OpRestoreBegin, fsm.RestoreBegin{ID: put.ID, By: admin, Backup: found.Header})
	y.must(fsm.OpRestorePut, put)
	y.must(fsm.OpRestoreCommit, fsm.RestoreCommit{ID: put.ID, Records: found.Records, Digest: found.Digest, Cluster: "restored"})
}

// byHand changes a source's version with another tool, and restarts db if it uses that source.
func (y *year) byHand(m *member, name string, n int) {
	y.note(m.id, "gets", name, strconv.Itoa(n), "from another tool")
	for _, binary := range withSiblings(name) {
		y.setVersion(m, binary, n)
	}
	y.showDefects(m)
	if in := m.instances[0]; in.replaced || in.flaw != sound && !m.broken {
		in.replaced = false
		y.start(in, 0)
	}
}

// downgrade puts the first version of a package back on a first host.
func (y *year) downgrade(m *member, name string) {
	if n := m.versions[name]; n > 0 {
		y.judge.banned[y.archive[name][n]] = "testers have dropped it on " + m.id
		y.byHand(m, name, 0)
	}
}

// downgradeAndAllow is like downgrade, but the operator then allows the version that Theseus has withheld for it.
func (y *year) downgradeAndAllow(m *member, name string) {
	y.byHand(m, name, 0)
	y.pass(2 * reportTime)
	y.must(fsm.OpAllow, fsm.Allow{PackageVersion: model.PackageVersion{Package: name}})
}

func (y *year) setHold(m *member, name string, on bool) {
	y.note(m.id, "holds", name, strconv.FormatBool(on))
	m.onHold[name] = on
	m.stamp++
}

// withdraw takes the latest version of a package out of the archive.
func (y *year) withdraw(name string) {
	if n := y.offered(name); n > 0 {
		y.note("withdraw", name, strconv.Itoa(n))
		y.archive[name][n].withdrawn = true
	}
}

// withholdSource withholds the latest version of a binary by the name of its source, as an advisory has it.
func (y *year) withholdSource(name string) {
	n := y.offered(name)
	q := model.WithholdRequest{Package: sourceOf(name), Version: strconv.Itoa(n), Reason: "an advisory"}
	y.command("withhold", func(p *process) error {
		_, err := checkedHosts(p).Withhold(p.ctx, q, admin)
		return err
	})
	y.judge.banned[y.archive[name][n]] = "the operator has withheld it"
}

func (y *year) moveWindow() {
	y.changeSchedule(func(s *model.PatchSchedule) {
		s.Window = map[string]string{yearWindow: laterWindow, laterWindow: yearWindow}[s.Window]
	})
}

func (y *year) exclude(ids ...string) {
	y.changeSchedule(func(s *model.PatchSchedule) { s.Options.Exclude = ids })
}

func (y *year) ignoreUnproven() {
	y.changeSchedule(func(s *model.PatchSchedule) { s.Options.Ignore = []string{model.IgnoreUnproven} })
}

func (y *year) stopRuns() {
	for _, up := range y.Runs {
		if !up.Completed {
			y.steer("stop", up.ID)
		}
	}
	y.pass(3 * time.Second)
}

// whilePaused has an event in a pause of a run, and then leaves time for its turns.
func (y *year) whilePaused(id string, event func()) {
	steer := func(verb string) {
		y.steer(verb, id)
		if y.refusal != nil {
			y.fail("%s does not work: %v", verb, y.refusal)
		}
	}
	steer("pause")
	event()
	y.pass(reportTime)
	steer("resume")
	y.pass(30 * time.Second)
}

// unheard lets time pass in which the operator answers no call.
func (y *year) unheard(meanwhile func()) {
	y.away = true
	meanwhile()
	y.away = false
}

// announceIllness does the work of the daemon's watch for unhealthy services, which a year does not run.
func (y *year) announceIllness() {
	ill := model.Trouble{ID: "t", Type: model.NoticeServiceUnhealthy, Service: "db", Since: model.Stamp(time.Now())}
	for _, m := range y.withDefect(regresses) {
		ill.Hosts = append(ill.Hosts, model.TroubledHost{ID: m.id, Name: m.id})
	}
	y.putTroubles(ill)
	y.waitFor(time.Minute)
	y.putTroubles()
}

func (y *year) putTroubles(open ...model.Trouble) {
	old, err := y.records.View().Troubles()
	if err != nil {
		y.fail("read the troubles: %v", err)
	}
	y.must(fsm.OpTroublesPut, fsm.TroublesPut{After: old.Revision, Open: open})
}
