package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/internal/testrig/crash"
)

// The old and new versions of the example service.
const kvOld, kvNew = "1.0.0", "1.1.0"

// service is the part of a run that upgrades the example service instead of theseusd. Each
// instance shares the network namespace of its member, so a partition cuts both off.
type service struct {
	fault    string // of the new version
	rollback string // the manifest's rollback rule
	outages  bool   // the scenario kills instances, so two may be down at once

	kv   *lab.KV
	load *lab.KVLoad
}

func serviceKinds() []kind {
	return []kind{
		{"service-fault", 8, drawServiceFault},
		{"service-crash", 4, drawServiceCrash},
		{"service-bad", 4, drawServiceBad},
		{"service-one-way", 4, drawServiceOneWay},
		{"service-reboot", 4, drawServiceReboot},
	}
}

// ofService makes the scenario upgrade the example service.
func (s *scenario) ofService() {
	s.service = &service{rollback: "always"}
	s.options = strings.Replace(s.options, "}", `,"healthWait":"15s"}`, 1)
}

// drawServiceFault injects the faults of other kinds into a service upgrade.
func drawServiceFault(a *artifacts, r *rand.Rand, n int, s *scenario) {
	s.ofService()
	k := one(r, []kind{{name: "partition", draw: drawPartition}, {name: "freeze", draw: drawFreeze}, {name: "disk-full", draw: drawFull},
		{name: "delete", draw: drawDelete}, {name: "control", draw: drawControl}, {name: "kill", draw: drawKill}, {name: "mixed", draw: drawMixed}})
	k.draw(a, r, n, s)
	s.what = k.name + ": " + s.what
}

// drawServiceCrash kills a member at a point of its turn, and in half of the runs a second
// member with it, so that the cluster has no quorum when the first is back.
func drawServiceCrash(a *artifacts, r *rand.Rand, n int, s *scenario) {
	s.ofService()
	points := slices.DeleteFunc(append(crash.TurnPoints(), crash.HostPoints()...), func(name string) bool {
		return !strings.HasPrefix(name, "service-") && !strings.HasPrefix(name, "switch-")
	})
	point, side := one(r, points), one(r, []string{"before", "after"})
	s.old, s.what = crash100, point+":"+side
	switch point {
	case "service-fail", "service-reverted":
		s.service.fault, s.verdict = "exits", stays
	case "service-point":
		s.service.rollback = "until-last"
	}
	s.prepare = func(m *lab.Member) error {
		m.Env = append(m.Env, "THESEUS_CRASH="+point+":"+side, "THESEUS_CRASH_LOG="+crashMarker(m))
		return nil
	}
	var withoutQuorum time.Duration
	if r.IntN(2) == 0 {
		withoutQuorum = between(r, time.Second, 8*time.Second)
		s.what += fmt.Sprintf(", no quorum for %s", withoutQuorum)
	}
	s.between = arm
	s.injectors = []injector{crashInTurn(between(r, 0, 3*time.Second), withoutQuorum)}
}

func drawServiceBad(a *artifacts, r *rand.Rand, n int, s *scenario) {
	one(r, []func(*artifacts, *rand.Rand, int, *scenario){drawKill, drawFreeze, drawPartition, drawReboot})(a, r, n, s)
	fault := one(r, []string{"exits", "never-healthy", "sickens", "wrong-version", "start-fails", "start-hangs"})
	s.service = &service{fault: fault, rollback: "always", outages: strings.HasPrefix(s.what, "reboot")}
	s.options = fmt.Sprintf(`{"probation":"3s","deadline":"20s","healthWait":"5s","onFailure":%q}`, one(r, []string{"halt", "rollback"}))
	s.what, s.verdict = fault+" + "+s.what, stays
}

func drawServiceOneWay(a *artifacts, r *rand.Rand, n int, s *scenario) {
	s.ofService()
	one(r, []func(*artifacts, *rand.Rand, int, *scenario){drawControl, drawControl, drawKill, drawPartition, drawMixed})(a, r, n, s)
	s.service.rollback = one(r, []string{"until-last", "until-leader"})
	s.what = s.service.rollback + ": " + s.what
}

func drawServiceReboot(a *artifacts, r *rand.Rand, n int, s *scenario) {
	s.ofService()
	s.service.outages = true
	drawReboot(a, r, n, s)
}

func drawReboot(a *artifacts, r *rand.Rand, n int, s *scenario) {
	at, downtime, hosts := drawMoment(r, s), between(r, 0, 3*time.Second), r.Perm(size)[:1+r.IntN(size)]
	s.what = fmt.Sprintf("reboot of %d hosts, %s, back after %s", len(hosts), at, downtime)
	s.injectors = []injector{reboot(at, hosts, downtime)}
}

// reboot kills every process of some hosts, and starts their members and supervisors again.
func reboot(at moment, hosts []int, downtime time.Duration) injector {
	return func(ctx context.Context, t *clusterRun) (err error) {
		if !at.await(ctx, t) {
			return nil
		}
		for _, i := range hosts {
			t.journal.markDown(t.c.Members[i], "powered off")
			err = errors.Join(err, t.service.kv.Hosts[i].PowerOff(context.WithoutCancel(ctx)))
		}
		sleep(ctx, downtime)
		for _, i := range hosts {
			err = errors.Join(err, t.service.kv.Hosts[i].Supervise(), t.revive(t.c.Members[i]))
		}
		return err
	}
}

// arm enables the scenario's crash point on every member, for one crash each.
func arm(_ context.Context, t *clusterRun) (err error) {
	for _, m := range t.c.Members {
		t.journal.target(m)
		err = errors.Join(err, os.Mkdir(filepath.Dir(crashMarker(m)), 0o755))
	}
	return err
}

// crashInTurn restarts each member that dies at its crash point. If withoutQuorum is positive, the other two
// members stay down for that long after the first restart.
func crashInTurn(downtime, withoutQuorum time.Duration) injector {
	return func(ctx context.Context, t *clusterRun) (err error) {
		for died := map[*lab.Member]bool{}; err == nil && sleep(ctx, pollInterval); {
			i := slices.IndexFunc(t.c.Members, func(m *lab.Member) bool { return !died[m] && exists(crashMarker(m)) })
			if i < 0 {
				continue
			}
			m := t.c.Members[i]
			died[m] = true
			t.journal.markDown(m, "died at its crash point")
			var others []*lab.Member
			if withoutQuorum > 0 && len(died) == 1 {
				others = t.others(m)
			}
			for _, other := range others {
				t.journal.markDown(other, "killed")
				err = errors.Join(err, other.Kill(context.WithoutCancel(ctx)))
			}
			sleep(ctx, downtime)
			if err = errors.Join(err, m.Kill(context.WithoutCancel(ctx)), t.revive(m)); len(others) > 0 {
				sleep(ctx, withoutQuorum)
			}
			for _, other := range others {
				err = errors.Join(err, t.revive(other))
			}
		}
		return err
	}
}

// servicePackage returns a signed package of the example service.
func (t *clusterRun) servicePackage(ctx context.Context, version, fault string, fields ...string) (string, error) {
	cli, key, err := t.artifacts.tools(ctx)
	if err != nil {
		return "", err
	}
	fields = append(fields, "timeout: 20s", "rollback: "+t.service.rollback)
	if t.turns != nil {
		fields = append(fields, recordingCommands...)
	}
	if t.limit > 1 { // only the limit protects the service's quorum
		fields = append(fields, fmt.Sprint("max-unavailable: ", t.limit), "leader:", "hand-over:", "safe-to-stop:")
	}
	return t.artifacts.builder.KVPackage(ctx, cli, key, lab.KVBuild{Version: version, Fault: fault, Fields: fields})
}

// startService starts and adopts the service, and starts a client that writes to it.
func (t *clusterRun) startService(ctx context.Context) error {
	program, err := t.artifacts.builder.KVProgram(ctx)
	if err != nil {
		return err
	}
	key, err := t.artifacts.key(ctx)
	if err != nil {
		return err
	}
	adopted, err := t.servicePackage(ctx, kvOld, "")
	if err != nil {
		return err
	}
	s := t.service
	if s.kv, err = t.c.StartKV(ctx, program, kvOld); err != nil {
		return err
	}
	if err := s.kv.Adopt(ctx, adopted, key+".pub"); err != nil {
		return err
	}
	s.load = s.kv.StartLoad(ctx, pace)
	return nil
}
