// Package selfcheck defines the command that starts another binary's trial run, and the report that
// the two versions exchange.
package selfcheck

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/theseusd/theseus/internal/strictjson"
	"github.com/theseusd/theseus/upgrader/binary/digest"
	"github.com/theseusd/theseus/upgrader/binary/launch"
)

// Version is the latest version of the self-check report that this program
// writes; it reads every one up to it. Since 2 a self-check also replays commands;
// since 3 the daemon gives heartbeats while an attempt is open; since 4 one process
// tries several copies, and writes a report of each.
const Version = 4

// Report is what a new executable's self-check prints as JSON on its standard
// output: what it is and what it found wrong. No findings means that it can
// take over.
type Report struct {
	V        int      `json:"v"`
	Version  string   `json:"version"`
	Image    string   `json:"image"` // sha256:<hex> of its running image
	Platform string   `json:"platform"`
	Digest   string   `json:"digest"` // of the state as it read it
	Findings []string `json:"findings"`

	// Since version 2.
	Replayed     int      `json:"replayed,omitempty"`     // commands applied to the copy before Digest was taken
	Tried        string   `json:"tried,omitempty"`        // the digest after the samples that followed
	Steps        []string `json:"steps,omitempty"`        // the beginnings of those after each command, if asked for
	Capabilities uint64   `json:"capabilities,omitempty"` // effective ones of its process

	Took time.Duration `json:"-"` // measured by the caller, start of the process included
}

const outputLimit = 64 << 10 // of a self-check, stdout and stderr each

// As is r in the version that the caller reads, which may be an earlier one.
func (r Report) As(version int) Report {
	r.V = max(1, min(version, Version))
	if r.V < 2 {
		r.Replayed, r.Tried, r.Steps, r.Capabilities = 0, "", nil, 0
	}
	return r
}

// Replays reports whether the self-check that wrote r can replay commands.
func (r Report) Replays() bool { return r.V >= 2 }

// Tries reports whether a self-check that is asked for a report of a version tries all copies
// that are named to it, and not the last one only.
func Tries(version int) bool { return version >= 4 }

// Beats reports whether the daemon that goes with r gives heartbeats.
func (r Report) Beats() bool { return r.V >= 3 }

// Run runs `next self-check --report=N args…` for at most limit, and returns its report of each
// copy, or that of the last one; what it answers may be of an earlier version than N. The error
// says in words why there is none: it could not be executed, it exited
// badly, was killed, said nothing in time or something else than reports.
func Run(ctx context.Context, next string, args []string, limit time.Duration) ([]Report, error) {
	return RunHashed(ctx, next, "", args, limit)
}

// imageVariable tells a self-check its own image. launch.Env does not pass it on, and a release
// that does not know it hashes itself.
const imageVariable = "SELF_CHECK_IMAGE"

// Image is that of the running self-check: as its caller has hashed it, or else hashed now.
func Image() (string, error) {
	if image := os.Getenv(imageVariable); image != "" {
		return image, nil
	}
	return digest.Running()
}

// RunHashed is Run for an executable whose image the caller has verified, which then need not hash
// itself. An empty image is not known.
func RunHashed(ctx context.Context, next, image string, args []string, limit time.Duration) ([]Report, error) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	began := time.Now()
	stdout, stderr, err := runTrial(ctx, next, image, args)
	if ctx.Err() == context.DeadlineExceeded {
		return nil, fmt.Errorf("trial run of %s: no answer within %s%s", next, limit, launch.Tail(stderr))
	}
	if err != nil {
		return nil, fmt.Errorf("trial run of %s: %w%s", next, err, launch.Tail(stderr))
	}
	all, err := readReports(stdout)
	if err != nil {
		return nil, fmt.Errorf("trial run of %s: %w", next, err)
	}
	for i := range all {
		all[i].Took = time.Since(began)
	}
	return all, nil
}

func readReports(stdout []byte) (all []Report, err error) {
	if len(stdout) > outputLimit {
		return nil, fmt.Errorf("it printed more than %d bytes", outputLimit)
	}
	for rest := json.NewDecoder(bytes.NewReader(stdout)); len(all) == 0 || rest.More(); {
		var one json.RawMessage
		if rest.Decode(&one) != nil {
			one = stdout // which readReport says what is wrong with
		}
		r, err := readReport(one)
		if err != nil {
			return nil, err
		}
		all = append(all, r)
	}
	return all, nil
}

func readReport(stdout []byte) (r Report, err error) {
	var head struct {
		V int `json:"v"`
	}
	if json.Unmarshal(stdout, &head) != nil || head.V < 1 || head.V > Version {
		head.V = Version // what decode says it wants
	}
	if err := strictjson.DecodeVersion(stdout, head.V, &r); err != nil {
		return r, fmt.Errorf("what it printed is not a report of version 1 to %d: %w%s", Version, err, launch.Tail(stdout))
	}
	if r.Version == "" || r.Image == "" || r.Platform == "" {
		return r, errors.New("its report does not say version, image and platform")
	}
	return r, nil
}

func runTrial(ctx context.Context, next, image string, args []string) (stdout, stderr []byte, err error) {
	for {
		out, errs := &bounded{limit: outputLimit}, &bounded{limit: outputLimit}
		cmd := exec.CommandContext(ctx, next, append([]string{"self-check", fmt.Sprintf("--report=%d", Version)}, args...)...)
		cmd.Env = launch.Env(os.Environ())
		if image != "" {
			cmd.Env = append(cmd.Env, imageVariable+"="+image)
		}
		cmd.Stdout, cmd.Stderr = out, errs
		cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
		cmd.Cancel = func() error { return unix.Kill(-cmd.Process.Pid, unix.SIGKILL) } // its children too
		cmd.WaitDelay = launch.OutputDelay
		err = cmd.Run()
		// A fork elsewhere in this process may hold the file open for writing
		// until its exec (golang.org/issue/22315).
		again := errors.Is(err, unix.ETXTBSY) || launch.Interrupted(err)
		if !again || !launch.Pause(ctx, launch.BusyPause) {
			return out.Bytes(), errs.Bytes(), err
		}
	}
}

// bounded keeps one byte more than limit, so that too much can be told, and
// swallows the rest.
type bounded struct {
	bytes.Buffer
	limit int
}

func (b *bounded) Write(p []byte) (int, error) {
	b.Buffer.Write(p[:min(len(p), b.limit+1-b.Len())])
	return len(p), nil
}
