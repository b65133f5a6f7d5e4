package binary

import (
	"encoding/json"
	"log/slog"
	"os"
	"testing"
	"time"
)

func TestLastBeat_NewerVersion(t *testing.T) {
	r := AttemptsBeside(t.TempDir() + "/theseusd")
	if b, at, err := r.LastBeat(); err != nil || b != (Beat{}) || !at.IsZero() {
		t.Errorf("of no file: %+v, %v, %v", b, at, err)
	}
	text := `{"v":9,"upgrade":"u1","attempt":2,"pid":7,"image":"i","number":3,"stage":"serving","contact":"led","quiet":0,"mood":"good"}`
	if err := os.WriteFile(r.files.Path("beat"), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	b, at, err := r.LastBeat()
	want := Beat{V: 9, Upgrade: "u1", Attempt: 2, PID: 7, Image: "i", Number: 3, Stage: StageServing, Contact: Led}
	if err != nil || b != want || at.IsZero() {
		t.Errorf("got %+v, %v, %v", b, at, err)
	}
}

// The format is fixed, because older watchers read it.
func TestBeat_WireFormat(t *testing.T) {
	raw, err := json.Marshal(Beat{V: 1, Upgrade: "u", Attempt: 1, PID: 2, Image: "i", Number: 3, Stage: StageOpening, Contact: Apart, Quiet: 4})
	want := `{"v":1,"upgrade":"u","attempt":1,"pid":2,"image":"i","number":3,"stage":"opening","contact":"apart","quiet":4}`
	if err != nil || string(raw) != want {
		t.Errorf("got %s, %v", raw, err)
	}
}

func TestStartupTimeout_UsesLongestTrialRun(t *testing.T) {
	r := AttemptsBeside(t.TempDir() + "/theseusd")
	recordTrial := func(image string, took time.Duration) {
		t.Helper()
		if err := r.Tried(SelfCheckReport{V: SelfCheckVersion, Image: image, Took: took}); err != nil {
			t.Fatal(err)
		}
	}
	want := func(image string, start time.Duration) {
		t.Helper()
		if got := r.StartOf(image); got != start {
			t.Errorf("%s has %s, want %s", image, got, start)
		}
	}
	want("a", 0)
	recordTrial("a", time.Minute)
	recordTrial("a", time.Millisecond)
	want("a", startFactor*time.Minute)
	want("b", 0)
	recordTrial("b", time.Millisecond)
	want("b", shortestStart)
	want("a", 0)
}

// heartbeat returns a Heartbeat that writes to a temporary directory.
func heartbeat(t *testing.T) *Heartbeat {
	t.Helper()
	h := &Heartbeat{records: AttemptsBeside(t.TempDir() + "/theseusd"), log: slog.New(slog.DiscardHandler), contact: Alone}
	h.Beat(StageServing, time.Minute)
	return h
}

func beginAttempt(t *testing.T, h *Heartbeat) {
	t.Helper()
	if err := h.records.Begin(Attempt{V: SidecarVersion, Upgrade: "u1", Number: 1}); err != nil {
		t.Fatal(err)
	}
}

func TestHeartbeat_WritesNothingWithoutAttempt(t *testing.T) {
	h := heartbeat(t)
	h.write()
	h.touch()
	if err := h.Leaving(0); err != nil {
		t.Error(err)
	}
	if got, err := os.ReadDir(h.records.files.Dir()); len(got) != 0 || err != nil {
		t.Errorf("unexpected files: %v, %v", got, err)
	}
}

func TestHeartbeat_TouchesIfWriteFails(t *testing.T) {
	h := heartbeat(t)
	beginAttempt(t, h)
	// Put a directory at the heartbeat's path: it cannot be replaced, but it can be touched.
	if err := os.Mkdir(h.records.files.Path("beat"), 0o755); err != nil {
		t.Fatal(err)
	}
	old := time.Now().Add(-time.Hour)
	backdate := func() {
		t.Helper()
		if err := os.Chtimes(h.records.files.Path("beat"), old, old); err != nil {
			t.Fatal(err)
		}
	}
	touched := func(want bool) {
		t.Helper()
		info, err := os.Stat(h.records.files.Path("beat"))
		if err != nil || info.ModTime().After(old.Add(time.Minute)) != want {
			t.Errorf("touched at %v, %v; want %v", info.ModTime(), err, want)
		}
	}
	backdate()
	h.write()
	touched(true)
	backdate()
	h.until = time.Now() // the main loop stalls
	h.write()
	touched(false)
}

func TestHeartbeat_StopsAfterLeaving(t *testing.T) {
	h := heartbeat(t)
	beginAttempt(t, h)
	h.write()
	if err := h.Leaving(time.Second); err != nil {
		t.Fatal(err)
	}
	h.write()
	b, _, err := h.records.LastBeat()
	if err != nil || b.Stage != StageLeaving || b.Quiet != time.Second || b.Number != 2 || b.PID != os.Getpid() {
		t.Errorf("the last heartbeat is %+v, %v", b, err)
	}
}
