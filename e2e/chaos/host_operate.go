package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"

	"github.com/theseusd/theseus/e2e/lab"
)

// run starts the scenario's patch or reboot, and waits for its end. Only a broken update gets a short time limit.
func (t *hostRun) run(ctx context.Context, broken bool) (s lab.Status, err error) {
	path, options := "/api/v3/hosts/patch", ""
	if len(t.reboot) > 0 {
		names := url.Values{}
		for _, i := range t.reboot {
			names.Add("host", hostName(i))
		}
		path = "/api/v3/hosts/reboot?" + names.Encode()
	}
	if broken && !t.undo { // the limit also applies to the old version
		options = `,"healthWait":"2s"`
	} else if t.update == breaksKV && !t.undo {
		options = `,"ignore":["unhealthy"]`
	}
	if err := t.start(ctx, path, fmt.Sprintf(`{"probation":%q%s}`, t.probation, options)); err != nil {
		return s, err
	}
	t.begin()
	return t.awaitRun(ctx)
}

func (t *hostRun) awaitRun(ctx context.Context) (s lab.Status, err error) {
	err = lab.Until(ctx, "the run to end", func() (bool, error) {
		sleep(ctx, 2*lab.LookEvery) // poll slowly, because the hosts need the CPU
		if s, err = t.status(ctx); err != nil {
			return false, err
		}
		return s.Status == "failed" || s.Completed, fmt.Errorf("it is %s, waiting for %+v", s.Status, s.WaitingFor)
	})
	t.journal.note("the run is %s: %s", s.Status, s.Final)
	return s, err
}

// start repeats a request until there is a new run. A request without an answer may have started it.
func (t *hostRun) start(ctx context.Context, path, options string) error {
	var last *string // the first line of the previous run's transcript
	return lab.Until(ctx, "the run to start", func() (bool, error) {
		s, err := t.status(ctx)
		if err != nil {
			return false, err
		}
		first := append(s.Transcript, "")[0]
		if last == nil {
			last = &first
		} else if first != *last {
			return true, nil
		}
		status, err := t.post(ctx, t.Hosts[t.via], path, options)
		if status != http.StatusAccepted {
			sleep(ctx, 4*lab.LookEvery)
		}
		return status == http.StatusAccepted, err
	})
}

// post sends a request. It returns an unsuccessful response as an error.
func (t *hostRun) post(ctx context.Context, h *lab.Host, path, body string) (int, error) {
	status, answer, err := t.api.Send(ctx, h, "POST", path, body)
	if err == nil && status >= http.StatusBadRequest {
		err = fmt.Errorf("%d %.500s", status, answer)
	}
	t.journal.note("POST %s to %s (error: %v)", path, h.Name, err)
	return status, err
}

// status returns the status of the last run, which is empty if there was none.
func (t *hostRun) status(ctx context.Context) (lab.Status, error) {
	p, err := lab.AskHosts[struct{ Params lab.Status }](ctx, t.api, lab.StatusPath+"?consistent=true")
	if errors.Is(err, lab.ErrNotFound) {
		err = nil
	}
	return p.Params, err
}

// maintain enters a maintenance, keeps it for a while, and exits it. The events "entered" and "exiting" enclose the
// time in which an operator would work on the host.
func (t *hostRun) maintain(ctx context.Context, m maintenance) error {
	h := t.Hosts[m.host]
	sleep(ctx, m.delay)
	t.begin()
	stop, beside := fmt.Sprint("--stop=", m.stop), fmt.Sprint("--beside=", t.estate())
	if err := t.theseus(ctx, "host", "maintenance", "enter", h.Name, "--reason", "chaos", stop, beside); err != nil {
		return err
	}
	if err := t.AddEvent(h, "entered"); err != nil {
		return err
	}
	if err := t.PassGate(ctx, h, "entered"); err != nil {
		return err
	}
	sleep(ctx, m.hold)
	return errors.Join(t.AddEvent(h, "exiting"), t.theseus(ctx, "host", "maintenance", "exit", h.Name))
}

// theseus runs the CLI. The maintenance commands wait for members and quorums themselves, so it must succeed.
func (t *hostRun) theseus(ctx context.Context, args ...string) error {
	out, err := t.CLI(ctx, t.Hosts[t.via], t.password, args...).CombinedOutput()
	t.journal.note("theseus %v (error: %v): %s", args, err, out)
	if err != nil {
		return fmt.Errorf("theseus %v: %w: %s", args, errors.Join(err, context.Cause(ctx)), out)
	}
	return nil
}

// reached returns the number of hosts that have reached a step of their turn.
func reached(s lab.Status, step string) (n int) {
	for _, node := range s.Nodes {
		if slices.Contains(turnSteps[slices.Index(turnSteps, step):], node.Step) {
			n++
		}
	}
	return n
}

// publish offers an update. Every update includes a new version of the package "notes".
func (t *hostRun) publish(ctx context.Context, a *artifacts, u update, version string) error {
	t.notesVersion = version
	if u == harmless {
		return t.apt.Publish(ctx, lab.NotesDeb(version, "gate postinst"))
	}
	t.kvVersion = version
	postinst := map[update]string{needsReboot: lab.NeedsReboot}[u]
	if t.undo && u == breaksKV && t.gate != "" {
		postinst = "touch /share/gate-" + t.gate
	}
	kv, err := a.builder.KVDeb(ctx, version, map[update]string{breaksKV: "exits"}[u], postinst)
	if err != nil {
		return err
	}
	return t.apt.Publish(ctx, kv, lab.NotesDeb(version, ""))
}
