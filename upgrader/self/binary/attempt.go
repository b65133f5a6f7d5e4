package binary

import (
	"errors"
	"slices"
)

// The code in attempt*.go stores the state of one attempt to run another binary, so that it survives a
// crash: the attempt record, the daemon's heartbeats, its notice of an intended stop, its process
// exits, and the verdict.
//
// These files are all that the daemon and the watcher share, and the two may be different versions.
//
// # Files beside the binary
//
// They are named .theseusd.SUFFIX, and two versions read them. Records are JSON with "v":1. In their paths,
// arguments and environment, a byte that is not UTF-8 is written as U+10FF00 plus its value.
//
//	previous, next-…  the previous and the next binary
//	owner             the data directory that this binary belongs to
//	attempt           upgrade, member, attempt, images, how to restart the daemon, the boot id
//	beat              a heartbeat each second (Beat); on a full disk the file's time counts
//	stopped           a clean stop; with next, the supervisor starts the new binary
//	ends              starts and deaths, counted once
//	verdict           whether and why the binary was reverted
//	tried             the longest trial run
//	part-spare-…      blocks reserved for these records on a full disk
//
// Only old code writes ends, verdict and tried. .theseus.replaced and .theseus.previous do the same for the
// file of --cli-path.

// Attempts reads and writes the attempt records of one binary.
type Attempts struct {
	files Sidecars
}

// AttemptsBeside returns the records stored beside the binary at this path.
func AttemptsBeside(executable string) Attempts { return Attempts{Sidecars{Executable: executable}} }

// Attempt is the record written before a swap, for recovery after a crash. It exists from Arm until Close.
type Attempt struct {
	V          int        `json:"v"`
	Upgrade    string     `json:"upgrade"`
	Member     string     `json:"member"`
	Number     int        `json:"attempt"`
	DataDir    string     `json:"data-dir"`
	Binary     string     `json:"binary"`    // the path that is swapped
	OldImage   string     `json:"old-image"` // sha256:<hex>
	NewImage   string     `json:"new-image"`
	Next       FileID     `json:"next"`     // identity of the next binary when it was hashed
	Deadline   string     `json:"deadline"` // time limit of the member's turn
	Start      Invocation `json:"start"`
	Supervised bool       `json:"supervised"` // a supervisor restarts the daemon when it dies
	Kernel     string     `json:"kernel"`     // the kernel's boot ID at Arm, or when the new binary was started after a reboot
	Started    string     `json:"started"`    // RFC 3339; informational
}

// Attempt reads the record of the open attempt; open is false when there is none.
func (r Attempts) Attempt() (a Attempt, open bool, err error) {
	open, err = r.files.Read("attempt", &a)
	return a.converted(Unescape), open, err
}

// converted returns a copy with convert applied to each string that may hold invalid UTF-8.
func (a Attempt) converted(convert func(string) string) Attempt {
	a.DataDir, a.Binary, a.Start.Dir = convert(a.DataDir), convert(a.Binary), convert(a.Start.Dir)
	a.Start.Argv, a.Start.Env = slices.Clone(a.Start.Argv), slices.Clone(a.Start.Env)
	for _, list := range [][]string{a.Start.Argv, a.Start.Env} {
		for i := range list {
			list[i] = convert(list[i])
		}
	}
	return a
}

// Begin records a, replacing any earlier attempt, and reserves disk space for its other records.
func (r Attempts) Begin(a Attempt) error {
	if err := r.allocateSpares(); err != nil {
		return err
	}
	return r.files.Write("attempt", a.converted(Escape))
}

// Path returns the path of the attempt record. Each attempt creates a new file there.
func (r Attempts) Path() string { return r.files.Path("attempt") }

// Close ends the open attempt, if any, which makes its watcher exit. It is idempotent.
func (r Attempts) Close() error { return errors.Join(r.removeSpares(), r.files.Drop("attempt")) }
