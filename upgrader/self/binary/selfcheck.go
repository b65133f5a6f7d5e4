package binary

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

	"github.com/theseusd/theseus/internal/text/strictjson"
)

// This file defines the command that starts another binary's trial run, and the report that
// the two versions exchange. The command is
//
//	theseusd self-check --report=N --records COPY [--commands FILE] -- DAEMON-FLAGS
//
// N is the highest report version that the caller reads. --records and --commands may be repeated, and the
// copies are tried at the same time.

// SelfCheckVersion is the report version that this program writes and reads.
const SelfCheckVersion = 4

// SelfCheckReport is the JSON that a new binary's self-check prints on standard output. No findings means that the
// binary can take over.
type SelfCheckReport struct {
	V        int      `json:"v"`
	Version  string   `json:"version"`
	Image    string   `json:"image"` // sha256:<hex> of its running image
	Platform string   `json:"platform"`
	Digest   string   `json:"digest"` // of the state that it read
	Findings []string `json:"findings"`

	Replayed     int      `json:"replayed,omitempty"`     // commands applied to the copy before Digest was taken
	Tried        string   `json:"tried,omitempty"`        // the digest after also applying the sample commands
	Steps        []string `json:"steps,omitempty"`        // digest prefixes after each command, if requested
	Capabilities uint64   `json:"capabilities,omitempty"` // effective set of the process

	Took time.Duration `json:"-"` // measured by the caller, including process startup
}

const outputLimit = 64 << 10 // for each of a self-check's stdout and stderr

// RunSelfCheck runs `next self-check --report=N args…` with a timeout of limit. It returns a report for each copy.
// It fails if the binary cannot be executed, exits with an error, is killed, times out or prints anything but reports.
func RunSelfCheck(ctx context.Context, next string, args []string, limit time.Duration) ([]SelfCheckReport, error) {
	return RunHashedSelfCheck(ctx, next, "", args, limit)
}

// imageVariable is the environment variable that tells a self-check the image of its own binary. ChildEnv
// does not pass it on.
const imageVariable = "SELF_CHECK_IMAGE"

// SelfCheckImage returns the image of the running self-check. It uses the caller's hash if one was passed.
func SelfCheckImage() (string, error) {
	if image := os.Getenv(imageVariable); image != "" {
		return image, nil
	}
	return RunningImage()
}

// RunHashedSelfCheck is like RunSelfCheck, but passes an image that the caller has verified, so that the binary need not hash
// itself. image may be empty.
func RunHashedSelfCheck(ctx context.Context, next, image string, args []string, limit time.Duration) ([]SelfCheckReport, error) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	began := time.Now()
	stdout, stderr, err := runTrial(ctx, next, image, args)
	if ctx.Err() == context.DeadlineExceeded {
		return nil, fmt.Errorf("trial run of %s: no answer within %s%s", next, limit, OutputTail(stderr))
	}
	if err != nil {
		return nil, fmt.Errorf("trial run of %s: %w%s", next, err, OutputTail(stderr))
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

func readReports(stdout []byte) (all []SelfCheckReport, err error) {
	if len(stdout) > outputLimit {
		return nil, fmt.Errorf("it printed more than %d bytes", outputLimit)
	}
	for rest := json.NewDecoder(bytes.NewReader(stdout)); len(all) == 0 || rest.More(); {
		var one json.RawMessage
		if rest.Decode(&one) != nil {
			one = stdout // let readReport produce the error
		}
		r, err := readReport(one)
		if err != nil {
			return nil, err
		}
		all = append(all, r)
	}
	return all, nil
}

func readReport(stdout []byte) (r SelfCheckReport, err error) {
	if err := strictjson.DecodeVersion(stdout, SelfCheckVersion, &r); err != nil {
		return r, fmt.Errorf("its output is not a self-check report of version %d: %w%s", SelfCheckVersion, err, OutputTail(stdout))
	}
	if r.Version == "" || r.Image == "" || r.Platform == "" {
		return r, errors.New("its report lacks the version, image or platform")
	}
	return r, nil
}

func runTrial(ctx context.Context, next, image string, args []string) (stdout, stderr []byte, err error) {
	for {
		out, errs := &bounded{limit: outputLimit}, &bounded{limit: outputLimit}
		cmd := exec.CommandContext(ctx, next, append([]string{"self-check", fmt.Sprintf("--report=%d", SelfCheckVersion)}, args...)...)
		cmd.Env = ChildEnv(os.Environ())
		if image != "" {
			cmd.Env = append(cmd.Env, imageVariable+"="+image)
		}
		cmd.Stdout, cmd.Stderr = out, errs
		cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
		cmd.Cancel = func() error { return unix.Kill(-cmd.Process.Pid, unix.SIGKILL) } // its children too
		cmd.WaitDelay = OutputDelay
		err = cmd.Run()
		// Retry on ETXTBSY: a fork elsewhere in this process may hold the file open for writing until its exec
		// (golang.org/issue/22315).
		again := errors.Is(err, unix.ETXTBSY) || Interrupted(err)
		if !again || !Pause(ctx, BusyPause) {
			return out.Bytes(), errs.Bytes(), err
		}
	}
}

// bounded stores up to limit+1 bytes, so that an overflow can be detected, and discards the rest.
type bounded struct {
	bytes.Buffer
	limit int
}

func (b *bounded) Write(p []byte) (int, error) {
	b.Buffer.Write(p[:min(len(p), b.limit+1-b.Len())])
	return len(p), nil
}
