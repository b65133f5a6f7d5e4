//go:build !race || sweep

package patch

import (
	"bytes"
	"context"
	"crypto"
	"crypto/rand"
	"crypto/x509"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/theseusd/theseus/cluster/pki"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/evidence"
	"github.com/theseusd/theseus/store"
	"github.com/theseusd/theseus/store/export"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/node"
	"github.com/theseusd/theseus/upgrader/node/nodetest"
	"github.com/theseusd/theseus/upgrader/patch/hostreport"
	"github.com/theseusd/theseus/upgrader/patch/turn"
	"github.com/theseusd/theseus/upgrader/receipt"
)

// estate plays nightly patches through the log of a real store, with real receipts. Its hosts all have one status.
type estate struct {
	nodetest.NoCluster
	Agents // only Statuses and Mentions are called

	t       testing.TB
	dir     string
	store   *store.Store
	queue   []store.Entry
	index   uint64
	now     time.Time
	ca, key []byte
	hosts   []string
	status  model.HostStatus
}

func newEstate(t testing.TB, hosts int, now time.Time) *estate {
	e := &estate{t: t, dir: t.TempDir(), now: now, status: model.HostStatus{Enabled: true, NeedsReboot: model.NeedNo, Installed: map[string]string{}}}
	var err error
	e.store, err = store.Open(e.dir, store.Options{})
	e.ok(err)
	t.Cleanup(func() { e.store.Close() })
	e.ca, e.key, err = pki.NewCA("c")
	e.ok(err)
	e.add(fsm.New(fsm.OpClusterInit, fsm.ClusterInit{Cluster: model.Cluster{ID: "c", Version: "1.0.0", Level: fsm.Level}, Admin: model.User{Name: "admin"}}),
		fsm.New(fsm.OpAuthorityPut, fsm.AuthorityPut{Authorities: model.Authorities{Number: 1, Current: model.Authority{Cert: e.ca}}}))
	for i := range hosts {
		e.hosts = append(e.hosts, rand.Text())
		e.add(fsm.New(fsm.OpMemberReport, fsm.MemberReport{Member: model.Member{ID: e.hosts[i], Name: fmt.Sprint("n", i+1)}}))
	}
	for i := range 500 {
		e.status.Installed[fmt.Sprintf("libpackage%d:amd64", i)] = "1.2.0-1+deb12u1"
	}
	e.apply()
	return e
}

func (e *estate) ok(err error) {
	e.t.Helper()
	if err != nil {
		e.t.Fatal(err)
	}
}

func (e *estate) add(commands ...fsm.Command) {
	for _, c := range commands {
		e.index++
		c.At = model.Stamp(e.now)
		e.queue = append(e.queue, store.Entry{Index: e.index, Term: 1, Data: c.Encode()})
	}
}

func (e *estate) apply() {
	for i, a := range e.store.Apply(e.queue) {
		if a.Err() != nil {
			e.t.Fatalf("%.200s: %v", e.queue[i].Data, a.Err())
		}
	}
	e.ok(e.store.Fault())
	e.queue = nil
}

func (e *estate) Propose(_ context.Context, c fsm.Command) (fsm.Answer, error) {
	e.add(c)
	e.apply()
	return fsm.Answer{}, nil
}

func (e *estate) Purposed(purpose string) (crypto.Signer, []*x509.Certificate, error) {
	return pki.Purposed(e.ca, e.key, purpose, time.Now())
}

func (*estate) Call(context.Context, string, string, any, any) error { return nil }
func (*estate) Leading() bool                                        { return true }
func (*estate) Leadership() <-chan struct{}                          { return nil }

func (e *estate) Statuses(_ context.Context, members map[string]model.Member) map[string]turn.InventoryStatus {
	all := map[string]turn.InventoryStatus{}
	for id := range members {
		all[id] = turn.InventoryStatus{HostStatus: e.status}
	}
	return all
}

// Mentions plays changelogs that keep all their entries.
func (e *estate) Mentions(_ context.Context, _, _ string, packages []string) (all []system.Mention, _ error) {
	for _, name := range packages {
		all = append(all, system.Mention{Package: name, Version: e.status.Installed[name+":amd64"], Named: true})
	}
	return all, nil
}

// observe lets half a day pass. A benchmark plays in the past, and does not wait.
func (e *estate) observe() {
	e.now = e.now.Add(12 * time.Hour)
	time.Sleep(time.Until(e.now))
	e.status.Refreshed = model.Stamp(e.now)
	e.ok(e.store.View(func(v *fsm.View) error {
		for i, id := range e.hosts {
			old, err := v.RecordedHost(fmt.Sprint("n", i+1))
			e.ok(err)
			if h, changes, due := evidence.Observe(old, e.status, e.now); due {
				e.add(fsm.New(fsm.OpHostObserve, fsm.HostObserve{Member: id, Host: h, Changes: changes}))
			}
		}
		return nil
	}))
	e.apply()
}

// publish offers 4 updates with 3 ids on every second day, and 40 with 300 ids on every thirtieth.
func (e *estate) publish(day int) {
	packages, ids := 4, 3
	if day%30 == 0 {
		packages, ids = 40, 300
	} else if day%2 == 1 {
		return
	}
	var fixes model.Fixes
	for i := range packages {
		name := fmt.Sprint("libpackage", (2*day+i)%500)
		e.status.Packages = append(e.status.Packages,
			model.PackageChange{Name: name, From: e.status.Installed[name+":amd64"], To: fmt.Sprintf("1.2.%d-1+deb12u1", day), Security: true})
		if i < 2 {
			fixes.Packages = append(fixes.Packages, name)
		}
	}
	for i := range ids {
		fixes.CVEs = append(fixes.CVEs, fmt.Sprint("CVE-2026-", 1000*day+i))
	}
	e.status.Fixes = []model.Fixes{fixes}
}

func (e *estate) patch(id string) {
	up := model.Upgrade{ID: id, By: "the schedule of eve", Phase: model.PhaseStaged, Archive: model.Archive{Digest: id, Hosts: &hostsPatch}}
	for _, host := range e.hosts {
		boot := model.Boot{ID: rand.Text(), Kernel: "6.1.0-40-amd64"}
		work := model.HostWork{Packages: e.status.Packages, Fixes: e.status.Fixes, Before: boot, After: boot}
		up.Members = append(up.Members, model.Progress{ID: host, Step: model.StepWaiting, Host: &work})
	}
	e.add(fsm.New(fsm.OpHostsStart, fsm.HostsStart{Upgrade: up}),
		fsm.New(fsm.OpUpgradeMove, fsm.UpgradeMove{ID: id, From: model.PhaseChecking, To: model.PhaseRolling}))
	for _, host := range e.hosts {
		if e.status.Packages == nil {
			e.add(fsm.New(fsm.OpUpgradeSkip, fsm.UpgradeMember{ID: id, Member: host}))
			continue
		}
		e.add(fsm.New(fsm.OpTurnGrant, fsm.TurnRef{ID: id, Member: host, Attempt: 1}),
			fsm.New(fsm.OpTurnClaim, fsm.TurnClaim{ID: id, Member: host, Attempt: 1}),
			fsm.New(fsm.OpTurnStep, fsm.TurnStep{ID: id, Member: host, Attempt: 1, From: model.StepClaimed, To: model.StepDone}))
	}
	e.add(fsm.New(fsm.OpUpgradeMove, fsm.UpgradeMove{ID: id, From: model.PhaseRolling, To: model.PhaseFinished}),
		fsm.New(fsm.OpUpgradeComplete, fsm.UpgradeComplete{ID: id}))
	e.apply()
	for _, one := range e.status.Packages {
		e.status.Installed[one.Name+":amd64"] = one.To
	}
	e.status.Packages, e.status.Fixes = nil, nil
}

// play runs the patches night-FIRST to night-LAST.
func (e *estate) play(first, last int) {
	maker := &receipt.Maker{Node: &node.Node{Records: e.store, Cluster: e}}
	for day := first; day <= last; day++ {
		e.publish(day)
		e.observe()
		e.observe()
		e.patch(fmt.Sprint("night-", day))
		for _, at := range []time.Time{e.now, e.now.Add(time.Minute)} {
			_, err := maker.Attend(e.t.Context(), at)
			e.ok(err)
		}
	}
}

// restored returns a new cluster with a backup of e, and that backup's size.
func (e *estate) restored() (*estate, int) {
	var file bytes.Buffer
	e.ok(e.store.View(func(v *fsm.View) error {
		_, err := v.WriteBackup(&file, model.BackupHeader{Format: export.BackupFormat})
		return err
	}))
	size := file.Len()
	next := newEstate(e.t, len(e.hosts), e.now)
	next.status = e.status
	put := fsm.RestorePut{ID: "r"}
	found, err := export.ReadBackup(&file, func(_ model.BackupHeader, r export.Record) error {
		put.Records = append(put.Records, r)
		return nil
	})
	e.ok(err)
	next.add(fsm.New(fsm.OpRestoreBegin, fsm.RestoreBegin{ID: "r"}), fsm.New(fsm.OpRestorePut, put),
		fsm.New(fsm.OpRestoreCommit, fsm.RestoreCommit{ID: "r", Records: found.Records, Digest: found.Digest, Cluster: "d"}))
	next.apply()
	return next, size
}

func (e *estate) verify(run string) error {
	return e.store.View(func(v *fsm.View) error {
		kept, err := fsm.Past{View: v}.Receipt(run)
		if err != nil {
			return err
		}
		ca, err := fsm.Past{View: v}.ReceiptCA(run)
		e.ok(err)
		r, err := export.VerifyReceipt(kept.Receipt, []byte(ca))
		if err == nil && (r.Upgrade != run || len(r.Members) != len(e.hosts) || len(r.Members[0].Host.Fixes) != 1) {
			e.t.Errorf("the receipt of %s is %+v", run, r)
		}
		return err
	})
}

func (e *estate) report(q hostreport.Query) model.HostReport {
	r, err := (&Service{Node: &node.Node{Records: e.store}, Agents: e}).Report(e.t.Context(), q)
	e.ok(err)
	return r
}

func TestReport_Year(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)))
		old := newEstate(t, 2, time.Now())
		old.play(1, 365)
		e, _ := old.restored()
		for _, e := range []*estate{old, e} {
			e.ok(e.verify("night-2"))
			h := e.report(hostreport.Query{Since: "Jan 2027", Until: "Jan 2027", On: "n2"}).Hosts[0]
			if len(h.Changes) != 15 || h.State != model.HostCurrent {
				t.Fatalf("n2 is %s, with %d changes in January", h.State, len(h.Changes))
			}
			if c := h.Changes[14]; c.Run != "night-2" || c.By != "the schedule of eve" || *c.Packages[0].Days != 0.5 {
				t.Errorf("the first change is %+v", c)
			}
			h = e.report(hostreport.Query{CVE: "cve-2026-2001"}).Hosts[0]
			if h.State != model.HostInUse || len(h.Changes) != 1 || len(h.Changes[0].Packages) != 2 {
				t.Errorf("of January's fix the report says %+v", h)
			}
		}
		e.play(366, 403)
		e.ok(e.verify("night-4"))
		if err := e.verify("night-2"); err != fsm.ErrNotFound {
			t.Errorf("a receipt of 401 days: %v", err)
		}
		const note = "Changes up to 2027-01-03 00:00 are no longer kept: the retention is 400 days and 256 MiB."
		if notes := e.report(hostreport.Query{}).Notes; !slices.Contains(notes, note) {
			t.Errorf("the notes are %q", notes)
		}
	})
}

func BenchmarkReport_Year(b *testing.B) {
	for _, hosts := range []int{10, 100} {
		e := newEstate(b, hosts, time.Now().AddDate(0, 0, -365))
		e.play(1, 365)
		restored, backup := e.restored()
		e.ok(e.verify("night-2"))
		e.ok(restored.verify("night-2"))
		kept, err := (&Service{Node: &node.Node{Records: e.store}}).Retention()
		e.ok(err)
		queries := map[string]hostreport.Query{"year": {}, "month": {Since: "30d"}, "host": {On: "n1"}, "cve": {CVE: "CVE-2026-2001"}}
		for _, name := range slices.Sorted(maps.Keys(queries)) {
			b.Run(fmt.Sprintf("%d hosts/%s", hosts, name), func(b *testing.B) {
				for b.Loop() {
					e.ok(hostreport.HTML(io.Discard, e.report(queries[name])))
				}
				b.ReportMetric(float64(kept.Bytes)/(1<<20), "MiB-evidence")
				b.ReportMetric(float64(e.diskUse())/(1<<20), "MiB-store")
				b.ReportMetric(float64(backup)/(1<<20), "MiB-backup")
			})
		}
	}
}

func (e *estate) diskUse() (total int64) {
	e.ok(filepath.Walk(e.dir, func(_ string, info fs.FileInfo, err error) error {
		if err == nil {
			total += info.Size()
		}
		return err
	}))
	return total
}
