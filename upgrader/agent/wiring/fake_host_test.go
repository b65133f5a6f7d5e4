package wiring_test

import (
	"cmp"
	"context"
	"errors"
	"io"
	"slices"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/manifest"
)

const (
	always     = 1 << 30 // a failure count that never runs out
	switchTime = 1234 * time.Millisecond
)

// versions maps the images of the service db to their versions.
var versions = map[string]string{"old": "1.0.0", "new": "1.0.1"}

// machine is the state of a host. It outlives the processes of its member.
type machine struct {
	image, kept string
	installed   []string
	intent      string // image of an unfinished switch
	failure     string // why the last switch failed
	stopped     bool
	pid         string
	rank        int
	service     string // in place of db
	recipe      string
	login       fakeLogin

	released   bool
	present    string // the answer of Present
	sick       bool   // unhealthy on every image
	hangs      bool   // probes never end
	drift      []string
	replaced   []string // links that were replaced
	inspection host.Inspection
	strays     []string
	rootNote   []byte
	alter      func(*host.Probe)        // if set, modifies each probe result
	takes      map[string]time.Duration // by command
	fails      map[string]int           // remaining failures by call; healthy:IMAGE fails probes
	errs       map[string]error         // by method
}

// result returns the result of a call. If failures remain for the call, it fails and decrements the count.
func (m *machine) result(call string) host.Result {
	if m.fails[call] == 0 {
		return host.Result{}
	}
	m.fails[call]--
	return host.Result{Failure: call + " failed"}
}

// fakeHost is one process's access to a machine. Calls from the agent's monitor must take no time: a turn
// waits for them on a mutex, and synctest's clock does not advance during that wait.
type fakeHost struct{ *process }

func (h fakeHost) Services(context.Context, ...string) ([]host.Service, error) {
	defer h.lock()()
	if h.released {
		return nil, nil
	}
	return []host.Service{{Name: cmp.Or(h.service, "db"), Recipe: h.recipe, Place: host.Place{Unit: h.system.dbUnit},
		CustomDrain: h.login.customDrain,
		Version:     versions[h.image], Image: h.image, Kept: h.kept, Installed: slices.Clone(h.installed),
		Timeout: h.build.Timeout, ProbeLimit: time.Second, Threshold: h.threshold, Commands: h.build.Commands,
		Switching: h.intent != "", Failure: h.failure, Issues: h.replaced}}, nil
}

func (h fakeHost) Install(context.Context, io.ReaderAt, int64, []model.KeyList) error {
	defer h.lock()()
	if err := h.errs["Install"]; err != nil {
		return err
	}
	h.installed = append(h.installed, "new")
	return h.note("install")
}

func (h fakeHost) Drift(context.Context, string) ([]string, error) {
	defer h.lock()()
	return h.drift, h.errs["Drift"]
}

func (h fakeHost) Inspect(context.Context, string, string) (host.Inspection, error) {
	defer h.lock()()
	return h.inspection, h.errs["Inspect"]
}

func (h fakeHost) Log(context.Context, string) (model.LogExcerpt, error) {
	return model.LogExcerpt{Unit: h.name, End: "oops"}, nil
}

func (h fakeHost) Present(context.Context, host.Place) string {
	defer h.lock()()
	return h.present
}

func (h fakeHost) Probe(ctx context.Context, _ string) (host.Probe, error) {
	defer h.lock()()
	if h.hangs {
		h.unlocked(func() { <-ctx.Done() })
		return host.Probe{}, ctx.Err()
	}
	if err := h.errs["Probe"]; err != nil {
		return host.Probe{}, err
	}
	p := host.Probe{Image: h.image, Reason: "stopped", Down: h.intent == ""}
	if !h.stopped {
		p = host.Probe{Image: h.image, Version: versions[h.image], Process: h.pid, Leader: slices.Contains(h.leaders, h.name)}
		if h.sick || h.result("healthy:"+h.image).Failure != "" {
			p.Reason = "refused"
		}
	}
	if h.alter != nil {
		h.alter(&p)
	}
	p.Healthy = p.Reason == ""
	return p, nil
}

// Run records the command as an event. The event includes the image, unless it is the image of the staged
// package.
func (h fakeHost) Run(ctx context.Context, _, image string, c manifest.Command) (host.Result, error) {
	defer h.lock()()
	call := string(c)
	switch {
	case h.life.Err() != nil:
		return host.Result{}, h.life.Err()
	case !slices.Contains(h.installed, image):
		return host.Result{}, errors.New("no such tree")
	case !slices.Contains(h.build.Commands, call):
		return host.Result{}, nil
	}
	r := h.result(call)
	if r.Rank = h.rank; c == manifest.Backup {
		r.Backup = "/backups/db"
	}
	if c == manifest.HandOver && r.Failure == "" {
		h.leaders = []string{"n1"}
		if h.name == "n1" {
			h.leaders = []string{"n2"}
		}
	}
	if image != "new" {
		call += "@" + image
	}
	err := h.note(call)
	if d := h.takes[call]; d > 0 {
		h.unlocked(func() {
			select {
			case <-time.After(d):
			case <-ctx.Done():
				r.Failure = call + " was killed"
			}
		})
	}
	return r, err
}

func (h fakeHost) Switch(_ context.Context, _, image string) (host.Result, error) {
	defer h.lock()()
	if err := errors.Join(h.life.Err(), h.errs["Switch"]); err != nil {
		return host.Result{}, err
	}
	if r := h.result("stop"); r.Failure != "" {
		h.failure = r.Failure
		return r, h.note("stop-failed")
	}
	h.intent, h.stopped = image, true
	if err := h.note("stop"); err != nil {
		return host.Result{}, err
	}
	h.unlocked(func() { time.Sleep(switchTime) })
	return h.start()
}

func (h fakeHost) Return(ctx context.Context, service, image string) (host.Result, error) {
	return h.Switch(ctx, service, image)
}

func (fakeHost) Affordable(_ string, images []string) ([]string, error) { return images, nil }

func (h fakeHost) Resume(context.Context, string) (host.Result, error) {
	defer h.lock()()
	if h.intent == "" {
		return host.Result{}, nil
	}
	if h.result("resume").Failure != "" {
		return host.Result{}, errors.New("no helper")
	}
	return h.start()
}

// start starts the instance, which is the last step of a switch.
func (h fakeHost) start() (host.Result, error) {
	if err := h.life.Err(); err != nil {
		return host.Result{}, err
	}
	if h.intent != h.image {
		h.image, h.kept = h.intent, h.image
	}
	r := h.result("start:" + h.image)
	h.intent, h.failure, h.stopped = "", r.Failure, r.Failure != ""
	h.pid += "'"
	return r, h.note("start:" + h.image)
}

func (h fakeHost) Prune(_ context.Context, _ string, keep []string) error {
	defer h.lock()()
	h.installed = slices.DeleteFunc(h.installed, func(image string) bool {
		return image != h.image && image != h.kept && !slices.Contains(keep, image)
	})
	return nil
}
