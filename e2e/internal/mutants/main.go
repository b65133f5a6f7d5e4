// Command mutants changes one operator at a time in the code that decides to stop something, and
// checks that a test fails. Run it with `make mutants`.
//
// All mutants are compiled into one test binary, and an environment variable selects one. A run
// without a mutant records which test reaches which mutant, so that only those tests are repeated.
// Tools that compile and link each mutant, such as gremlins, take too long for thousands of them.
//
// It fails if less than 90 % of the selected mutants are killed, if a survivor has no reason in the
// folder survivors, or if an entry there names no survivor. A timeout counts as a kill, and is listed.
// Constants, ++ and += are not changed.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"regexp"
	"runtime"
	"syscall"

	"github.com/theseusd/theseus/internal/lists"
)

// workDir holds the rewritten sources, the test binaries and the last results.
const workDir = ".build/mutants"

type options struct {
	root      string // of the module
	reasons   string // the folder of accepted survivors
	targets   []target
	only      *regexp.Regexp // selects files by their path in the module
	survivors bool           // keep the kills of earlier runs
	workers   int
}

func main() {
	serveSandbox()
	o := options{root: ".", reasons: "e2e/internal/mutants/survivors", targets: targets, only: regexp.MustCompile("")}
	flag.TextVar(o.only, "only", o.only, "mutate only the files whose path matches this `regexp`")
	flag.BoolVar(&o.survivors, "survivors", false, "skip the mutants that an earlier run killed; also resumes an interrupted run")
	flag.IntVar(&o.workers, "workers", 2*runtime.NumCPU(), "the number of mutants tested at once")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx, o, os.Stdout); err != nil {
		fmt.Fprintln(os.Stderr, "mutants:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, o options, out io.Writer) (err error) {
	if o.workers < 1 {
		return errors.New("-workers must be at least 1")
	}
	if o.root, err = filepath.Abs(o.root); err != nil {
		return err
	}
	mutants, err := instrument(ctx, o)
	if err != nil {
		return err
	}
	if len(mutants) == 0 {
		return fmt.Errorf("no mutant in files that match %q; targets.go lists the packages", o.only)
	}
	accepted, err := readReasons(o)
	if err != nil {
		return err
	}
	results, err := loadResults(o.root)
	if err != nil {
		return err
	}
	pending := lists.Without(mutants, func(m *mutant) bool { return o.survivors && results[m.key()].killed() })
	for _, m := range pending {
		results[m.key()] = result{Test: results[m.key()].Test}
	}
	fmt.Fprintf(out, "testing %d of %d mutants\n", len(pending), len(mutants))
	if err := findTests(ctx, o, pending); err != nil {
		return err
	}
	if err := errors.Join(judgeAll(ctx, o, pending, results, out), results.save(o.root)); err != nil {
		return err
	}
	return report(out, mutants, results, accepted)
}
