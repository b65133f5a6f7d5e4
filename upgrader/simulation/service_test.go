package simulation

import (
	"fmt"
	"slices"
	"time"

	"github.com/theseusd/theseus/internal/lists"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/manifest"
)

const (
	startTime = 600 * time.Millisecond // how long an instance takes to become healthy
	lateTime  = 9 * time.Second        // how long an instance that fails late runs before it fails
)

// instance is a service on one host.
type instance struct {
	host    *member
	service int // index in scenario.services
	cluster string

	image, kept string
	installed   []string
	left        []string // the images that it has run before; only in the stories of teams
	intent      string   // the image of an unfinished switch

	starts   int
	started  time.Time // in the future while its host reboots
	flaw     flaw      // of this process
	cured    time.Time // the end of an unhealthy period that a restart does not fix
	drained  bool
	prepared bool // its cluster is
	switches int  // in the current run
	stopped  bool // for a turn or a maintenance of its host
	replaced bool // it runs a file that a patch has replaced

	stoppedByHand bool

	outageInstance

	leads   bool
	elected time.Time
	well    time.Time // when it was last seen healthy
	ill     time.Time // when it was last seen unhealthy
}

func (in *instance) healthy() bool {
	if in.stoppedByHand {
		return false
	}
	age := time.Since(in.started)
	return in.intent == "" && !in.stopped && time.Now().After(in.cured) && age >= startTime && in.flaw != failsStart && in.flaw != unhealthy && (in.flaw != failsLate || age < lateTime)
}

func (w *world) start(in *instance, after time.Duration) {
	in.starts++
	in.started, in.flaw = time.Now().Add(after), w.flaws[in.image]
	if in.host.broken {
		in.flaw = unhealthy
	}
}

// finishSwitch starts the intended image. In a rolling restart, the flaw affects only one host.
func (w *world) finishSwitch(in *instance) {
	if w.pipelines != nil {
		in.left = slices.DeleteFunc(append(in.left, in.image), func(image string) bool { return image == in.intent })
	}
	if in.intent != in.image {
		in.kept, in.image = in.image, in.intent
	}
	in.intent = ""
	w.start(in, 0)
	if r := w.current; r.kind == serviceRestart && r.victim == in.host.index && r.flaw != sound && in.switches == 1 {
		in.flaw = r.flaw
	}
}

func (w *world) instances(service int) (all []*instance) {
	for _, m := range w.members {
		if service < len(m.instances) {
			all = append(all, m.instances[service])
		}
	}
	return all
}

// peers returns the instances of an instance's cluster, including itself.
func (w *world) peers(in *instance) []*instance {
	return slices.DeleteFunc(w.instances(in.service), func(other *instance) bool { return other.cluster != in.cluster })
}

func (w *world) has(service int, c manifest.Command) bool {
	return slices.Contains(w.services[service].Commands, string(c))
}

// stepService records the instances' health, and replaces an unhealthy leader.
func (w *world) stepService(service int) {
	for _, in := range w.instances(service) {
		if peers := w.peers(in); peers[0] == in {
			w.stepCluster(peers)
		}
	}
}

func (w *world) stepCluster(all []*instance) {
	led := false
	for _, in := range all {
		if in.healthy() {
			in.well = time.Now()
		} else {
			in.ill = time.Now()
		}
		in.leads = in.leads && in.healthy()
		led = led || in.leads
	}
	if !led {
		w.failOver(all, w.rng.IntN(len(w.members)))
	}
}

// failOver moves a cluster's leadership to one of its healthy followers, selected by pick.
func (w *world) failOver(all []*instance, pick int) {
	service := all[0].service
	fit := lists.Without(all, func(in *instance) bool { return in.leads || !in.healthy() })
	if len(fit) == 0 || !w.has(service, manifest.Leader) {
		return
	}
	next := fit[pick%len(fit)]
	for _, in := range all {
		in.leads = in == next
	}
	next.elected = time.Now()
	w.note(next.host.id, "leads", w.services[service].Name)
}

// builds returns the services at the version of a run.
func (w *world) builds(run int) []model.ServiceBuild {
	all, version := slices.Clone(w.services), fmt.Sprint(w.line, run)
	for i := range all {
		all[i].Version, all[i].Image = version, imageOf(all[i].Name, version)
	}
	return all
}
