package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"os/signal"
	"sync"
	"syscall"
	"time"
)

// options are the flags.
type options struct {
	seed       uint64
	run        int // number of the only run to execute; 0: all
	runs       int // number of runs; 0: until the time is up
	duration   time.Duration
	side       int           // number of concurrent clusters
	only, skip string        // kinds, or their prefixes
	dir        string        // working directory; empty: a temporary one
	keep       string        // directory for the logs of failed runs
	all        bool          // keep the logs of every run
	skipSyncOf string        // file name for which fsync is ignored
	excess     int           // added to the budgets in the manifests of an estate
	hostLimit  time.Duration // timeout of a run on hosts
}

func main() {
	var o options
	flag.Uint64Var(&o.seed, "seed", 0, "random seed; 0: pick one")
	flag.IntVar(&o.run, "run", 0, "execute only the run with this number")
	flag.IntVar(&o.runs, "runs", 0, "number of runs, regardless of -duration")
	flag.DurationVar(&o.duration, "duration", 7*time.Minute, "start no new run after this time, unless -runs is given")
	flag.IntVar(&o.side, "side", 2, "clusters in parallel")
	flag.StringVar(&o.only, "only", "", "execute only runs of this kind")
	flag.StringVar(&o.skip, "skip", "", "execute no run of this kind")
	flag.StringVar(&o.dir, "dir", "", "new directory for builds, packages and clusters; empty: a temporary one")
	flag.StringVar(&o.keep, "keep", ".build/chaos", "directory for the logs of runs that fail")
	flag.BoolVar(&o.all, "logs", false, "keep the logs of every run")
	flag.StringVar(&o.skipSyncOf, "forget", "", "ignore fsync for files of this name, to check that power cuts expose the loss")
	flag.IntVar(&o.excess, "excess", 0, "raise the clusters' budgets in host-estate by this number, to check that the runs expose it")
	flag.DurationVar(&o.hostLimit, "host-limit", runTimeout, "the time after which a run on hosts counts as stuck")
	flag.Parse()
	if len(o.kinds()) == 0 {
		fmt.Fprintf(os.Stderr, "chaos: no kind matches%s: kinds.go, service.go, turn_kinds.go and host_kinds.go list them\n", o.kind())
		os.Exit(2)
	}
	for o.seed == 0 {
		o.seed = rand.Uint64() >> 32
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	err := enter(ctx, &o)
	var exitErr *exec.ExitError // the worker has printed the error
	if err != nil && !errors.As(err, &exitErr) {
		fmt.Fprintln(os.Stderr, "chaos:", err)
	}
	if err != nil {
		os.Exit(1)
	}
}

// errViolations is returned when a run violated an invariant.
var errViolations = errors.New("some runs violated an invariant")

// all executes the runs and prints their results.
func all(ctx context.Context, o options) error {
	a, err := newArtifacts(o.dir)
	if err != nil {
		return err
	}
	r := &report{out: os.Stdout, o: o, began: time.Now()}
	r.begin()
	next := o.numbers()
	var done sync.WaitGroup
	errs := make([]error, max(o.side, 1))
	for place := range errs {
		done.Go(func() {
			var hosts hostSet
			for n := next(); n != 0 && ctx.Err() == nil; n = next() {
				r.add(o.try(ctx, a, &hosts, place, n))
			}
			errs[place] = hosts.close()
		})
	}
	done.Wait()
	return errors.Join(append(errs, r.end())...)
}

// numbers returns a function that yields the next run's number, or 0 at the end.
func (o options) numbers() func() int {
	if o.run != 0 {
		o.runs = 1
	}
	var mu sync.Mutex // guards n
	began, n := time.Now(), max(o.run, 1)-1
	return func() int {
		mu.Lock()
		defer mu.Unlock()
		made := n - (max(o.run, 1) - 1)
		if o.runs != 0 && made >= o.runs || o.runs == 0 && time.Since(began) > o.duration {
			return 0
		}
		n++
		return n
	}
}

// random returns the random source that determines all of run n.
func (o options) random(n int) *rand.Rand { return rand.New(rand.NewPCG(o.seed, uint64(n))) }
