package main

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/internal/testrig/savedas"
	"github.com/theseusd/theseus/model/release"
)

func TestMain(m *testing.M) {
	testscript.Main(m, map[string]func(){"theseus": func() {
		a := cli.New(release.StampVersion(versionStamp))
		a.Patience = time.Second
		if os.Getenv("PATIENT") != "" { // set by a script in which a dropped read must be retried
			a.Patience = 5 * time.Minute
		}
		ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
		code := execute(ctx, a, os.Args[1:])
		stop()
		os.Exit(code)
	}})
}

// A script gets a server only if it has a file named "answers".
func TestScripts(t *testing.T) {
	testscript.Run(t, testscript.Params{
		Dir: "testdata/script", RequireExplicitExec: true, RequireUniqueNames: true, Setup: serveAnswers,
		Cmds: map[string]func(*testscript.TestScript, bool, []string){"exits": expectExitCode, "requests": requests, "programs": programs, "unstamped": unstamped, "powershell": powershell},
	})
}

func serveAnswers(e *testscript.Env) error {
	e.Setenv("GORACE", os.Getenv("GORACE")) // a script's environment is empty
	if _, err := os.Stat(filepath.Join(e.WorkDir, "answers")); err != nil {
		return nil
	}
	r := play(e.T(), e.WorkDir)
	e.Defer(r.Close)
	e.Values["recording"] = r
	e.Setenv("URL", r.URL)
	e.Setenv("FINGERPRINT", client.Fingerprint(r.Certificate()))
	e.Setenv("THESEUS_ENDPOINT", r.URL)
	e.Setenv("THESEUS_CA_CERT", filepath.Join(e.WorkDir, "ca.pem"))
	e.Setenv("THESEUS_KEY", "admin:secret")
	return nil
}

// expectExitCode implements `exits CODE PROGRAM ARGS...`, which runs a program and checks its exit code.
func expectExitCode(ts *testscript.TestScript, neg bool, args []string) {
	want, err := strconv.Atoi(args[0])
	ts.Check(err)
	err = ts.Exec(args[1], args[2:]...)
	got := 0
	var ended *exec.ExitError
	if errors.As(err, &ended) {
		got = ended.ExitCode()
	} else {
		ts.Check(err)
	}
	if got != want {
		ts.Fatalf("exit code %d, want %d", got, want)
	}
}

// requests implements `requests FILE`, which writes the requests that the server has received to FILE.
func requests(ts *testscript.TestScript, neg bool, args []string) {
	r := ts.Value("recording").(*recording)
	ts.Check(os.WriteFile(ts.MkAbs(args[0]), []byte(r.requests()), 0o600))
}

// programs implements `programs VERSION DIR`, which puts a theseusd and a theseus of that version in DIR.
func programs(ts *testscript.TestScript, neg bool, args []string) {
	dir := ts.MkAbs(args[1])
	ts.Check(os.MkdirAll(dir, 0o755))
	for _, name := range []string{"theseusd", "theseus"} {
		ts.Check(os.WriteFile(filepath.Join(dir, name), []byte(release.StampText(name, args[0])), 0o755))
	}
}

// unstamped implements `unstamped FILE`, which writes a package that the CLI of commit 87bf390 built from two
// text files.
func unstamped(ts *testscript.TestScript, neg bool, args []string) {
	raw, err := os.ReadFile("testdata/unstamped.zip")
	ts.Check(err)
	file := ts.MkAbs(args[0])
	ts.Check(os.MkdirAll(filepath.Dir(file), 0o755))
	ts.Check(os.WriteFile(file, raw, 0o644))
}

// powershell implements `powershell FILE`, which rewrites FILE in UTF-16, with a byte-order mark and CRLF.
func powershell(ts *testscript.TestScript, neg bool, args []string) {
	ts.Check(os.WriteFile(ts.MkAbs(args[0]), savedas.PowerShell(ts.ReadFile(args[0])), 0o600))
}
