package attempt

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"sync"
	"time"

	"github.com/theseusd/theseus/upgrader/binary/sidecar"
)

// Contact is what a daemon sees of the cluster.
type Contact string

const (
	Led   Contact = "led"   // somebody leads it, or it leads itself
	Apart Contact = "apart" // the others have a leader, and it has none
	Alone Contact = "alone" // nobody in sight has a leader
)

// The stages of a daemon that the watcher tells apart.
const (
	StageOpening = "opening" // has a limit as a whole
	StageServing = "serving"
	StageLeaving = "leaving" // for the next image to come
)

// Beat is a heartbeat of the daemon's main loop. It lies beside the
// executable, synced, as long as an attempt is open, and is all that the watcher
// knows of a process that does not end.
//
// New code writes it and old code reads it: what is here keeps its meaning, and
// what a later version adds is not read.
type Beat struct {
	V       int           `json:"v"`
	Upgrade string        `json:"upgrade"`
	Attempt int           `json:"attempt"`
	PID     int           `json:"pid"`
	Image   string        `json:"image"` // "" as long as the process has not found out
	Number  uint64        `json:"number"`
	Stage   string        `json:"stage"` // for people
	Contact Contact       `json:"contact"`
	Quiet   time.Duration `json:"quiet"` // how much longer than the watcher's limit the next beat may take
}

// LastBeat is what lies beside the executable, and when the daemon last touched
// it: only whether that changes has a meaning.
func (r Records) LastBeat() (b Beat, at time.Time, err error) {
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

const beatEvery = time.Second

// Heartbeat is that of this process.
type Heartbeat struct {
	records Records
	log     *slog.Logger

	disk    sync.Mutex // held while a beat is written, which may take long; before mu
	trouble string     // what went wrong last, so that it is logged once

	mu      sync.Mutex // held for what follows
	stage   string
	contact Contact
	until   time.Time // the main loop is not silent before
	number  uint64
	image   string
}

// NewHeartbeat is the heartbeat of the executable that this process runs. It says
// nothing before the first Beat.
func NewHeartbeat(log *slog.Logger) (*Heartbeat, error) {
	files, err := sidecar.OfRunning()
	if err != nil {
		return nil, err
	}
	return &Heartbeat{records: Records{files}, log: log, contact: Alone}, nil
}

// Beat is the main loop's word that it goes on, and that it may be busy for so
// long before its next. Call it as often as you like.
func (h *Heartbeat) Beat(stage string, busy time.Duration) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.stage, h.until = stage, time.Now().Add(busy+2*beatEvery)
}

// Stopping is Records.Stopping, for a process that has not found out its image yet.
func (h *Heartbeat) Stopping() error { return h.records.Stopping() }

// Starting is Records.Starting.
func (h *Heartbeat) Starting() error { return h.records.Starting() }

// Runs notes which image this process runs.
func (h *Heartbeat) Runs(image string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.image = image
}

// See notes what this process sees of the cluster.
func (h *Heartbeat) See(c Contact) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.contact = c
}

// Run writes a beat every second while an attempt is open and the main loop is
// not silent, until ctx is over. A disk that is slow or full is no silence.
func (h *Heartbeat) Run(ctx context.Context) {
	tick := time.NewTicker(beatEvery)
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
		h.trouble = ""
		return
	}
	h.touch()
	if err.Error() != h.trouble {
		h.log.Warn("could not write a heartbeat", "error", err)
	}
	h.trouble = err.Error()
}

// next is the next beat; alive is false while the main loop is silent.
func (h *Heartbeat) next(a Attempt) (b Beat, alive bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.beat(a), time.Now().Before(h.until)
}

// touch is a heartbeat that takes no room on the disk and waits for no sync.
func (h *Heartbeat) touch() {
	h.mu.Lock()
	defer h.mu.Unlock()
	if now := time.Now(); now.Before(h.until) {
		os.Chtimes(h.records.files.Path("beat"), now, now) // if it is not there, nobody has heard of this process yet
	}
}

// beat is made with mu held.
func (h *Heartbeat) beat(a Attempt) Beat {
	h.number++
	return Beat{V: sidecar.Version, Upgrade: a.Upgrade, Attempt: a.Number, PID: os.Getpid(), Image: h.image,
		Number: h.number, Stage: h.stage, Contact: h.contact}
}

// Leaving is the last beat before a swap: from here on the watcher waits for
// those of the next image. Call it while serving still; quiet is how long the
// rest may take. It does nothing when no attempt is open.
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
	h.until = time.Time{} // no beat of this image comes after
	b := h.beat(a)
	b.Stage, b.Quiet = StageLeaving, quiet
	return b
}
