package binary

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"sync"
	"time"
)

// Contact describes a daemon's connection to the cluster.
type Contact string

const (
	Led   Contact = "led"   // the daemon has a leader, or is the leader
	Apart Contact = "apart" // other members have a leader, but this daemon has none
	Alone Contact = "alone" // no reachable member has a leader
)

// The daemon stages that the watcher distinguishes.
const (
	StageOpening = "opening" // starting up; has an overall timeout
	StageServing = "serving"
	StageLeaving = "leaving" // about to exec the next binary
)

// Beat is a heartbeat of the daemon's main loop, synced to a sidecar file while an attempt is open. It is the
// watcher's only information about a running process.
//
// New code writes it and old code reads it, so fields must keep their meaning and unknown fields are ignored.
type Beat struct {
	V       int           `json:"v"`
	Upgrade string        `json:"upgrade"`
	Attempt int           `json:"attempt"`
	PID     int           `json:"pid"`
	Image   string        `json:"image"` // "" until the process knows its image
	Number  uint64        `json:"number"`
	Stage   string        `json:"stage"` // one of the Stage constants
	Contact Contact       `json:"contact"`
	Quiet   time.Duration `json:"quiet"` // extra time allowed before the next beat
}

// LastBeat returns the latest heartbeat and the file's modification time. Only a change of that time is
// meaningful.
func (r Attempts) LastBeat() (b Beat, at time.Time, err error) {
	info, err := os.Stat(r.files.Path("beat"))
	if errors.Is(err, os.ErrNotExist) {
		return b, at, nil
	}
	if err != nil {
		return b, at, fmt.Errorf("look for a heartbeat: %w", err)
	}
	raw, err := os.ReadFile(r.files.Path("beat"))
	if err == nil {
		err = json.Unmarshal(raw, &b)
	}
	if err != nil {
		return b, at, fmt.Errorf("read a heartbeat: %w", err)
	}
	return b, info.ModTime(), nil
}

const beatInterval = time.Second

// Heartbeat writes the heartbeats of this process.
type Heartbeat struct {
	records Attempts
	log     *slog.Logger

	disk    sync.Mutex // held during a write, which may be slow; lock before mu
	lastErr string     // so that a repeated error is logged once

	mu      sync.Mutex // guards the fields below
	stage   string
	contact Contact
	until   time.Time // the main loop counts as alive until then
	number  uint64
	image   string
}

// NewHeartbeat returns the Heartbeat for the running binary. It writes nothing before the first call of Beat.
func NewHeartbeat(log *slog.Logger) (*Heartbeat, error) {
	files, err := RunningSidecars()
	if err != nil {
		return nil, err
	}
	return &Heartbeat{records: Attempts{files}, log: log, contact: Alone}, nil
}

// Beat records that the main loop is alive, and may be busy for the given time before its next call. It may
// be called at any rate.
func (h *Heartbeat) Beat(stage string, busy time.Duration) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.stage, h.until = stage, time.Now().Add(busy+2*beatInterval)
}

// Stopping announces that this process is exiting on purpose; see Attempts.Stopping. It may be called before
// Runs.
func (h *Heartbeat) Stopping() error { return h.records.Stopping() }

// Starting removes a stale stop notice with this process's pid; see Attempts.Starting.
func (h *Heartbeat) Starting() error { return h.records.Starting() }

// Runs sets the image reported in heartbeats.
func (h *Heartbeat) Runs(image string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.image = image
}

// See sets the cluster contact reported in heartbeats.
func (h *Heartbeat) See(c Contact) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.contact = c
}

// Run writes a heartbeat every second while an attempt is open and the main loop is alive, until ctx is done.
// If the disk is slow or full, it touches the file instead.
func (h *Heartbeat) Run(ctx context.Context) {
	tick := time.NewTicker(beatInterval)
	defer tick.Stop()
	writing := make(chan struct{}, 1)
	for {
		select {
		case writing <- struct{}{}:
			go func() {
				h.write()
				<-writing
			}()
		default:
			h.touch()
		}
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
	}
}

func (h *Heartbeat) write() {
	h.disk.Lock()
	defer h.disk.Unlock()
	a, open, err := h.records.Attempt()
	if err == nil && open {
		if b, alive := h.next(a); alive {
			err = h.records.write("beat", b)
		}
	}
	if err == nil {
		h.lastErr = ""
		return
	}
	h.touch()
	if err.Error() != h.lastErr {
		h.log.Warn("could not write a heartbeat", "error", err)
	}
	h.lastErr = err.Error()
}

// next returns the next heartbeat. alive is false if the main loop has stopped calling Beat.
func (h *Heartbeat) next(a Attempt) (b Beat, alive bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.beat(a), time.Now().Before(h.until)
}

// touch updates the heartbeat file's modification time, which needs no disk space and no sync.
func (h *Heartbeat) touch() {
	h.mu.Lock()
	defer h.mu.Unlock()
	if now := time.Now(); now.Before(h.until) {
		os.Chtimes(h.records.files.Path("beat"), now, now) // the file is missing before the first heartbeat
	}
}

// beat builds a heartbeat. The caller holds mu.
func (h *Heartbeat) beat(a Attempt) Beat {
	h.number++
	return Beat{V: SidecarVersion, Upgrade: a.Upgrade, Attempt: a.Number, PID: os.Getpid(), Image: h.image,
		Number: h.number, Stage: h.stage, Contact: h.contact}
}

// Leaving writes the last heartbeat before a swap; the watcher then expects those of the next image. Call it
// while still serving. quiet is the time allowed for the rest of the restart. It does nothing if no attempt
// is open.
func (h *Heartbeat) Leaving(quiet time.Duration) error {
	h.disk.Lock()
	defer h.disk.Unlock()
	a, open, err := h.records.Attempt()
	if err != nil || !open {
		return err
	}
	return h.records.write("beat", h.last(a, quiet))
}

func (h *Heartbeat) last(a Attempt, quiet time.Duration) Beat {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.until = time.Time{} // this image writes no more heartbeats
	b := h.beat(a)
	b.Stage, b.Quiet = StageLeaving, quiet
	return b
}
