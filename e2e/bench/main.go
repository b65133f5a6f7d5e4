// Command bench measures Theseus's performance on real members, each figure beside a baseline from
// the same machine and run. Results depend on the machine, so a missed target is marked but is not
// an error. A failed measurement is.
//
//	bench          all the names in the next entry
//	bench NAME     one of: service, patch, undo, offline, backfill, turn, waves, tree, releases, teams, stage, memory,
//	               changes, rollout, handover, busy, hostile, reads, traffic, writes, idle, loss, etcd, drain, trial
//	bench scale    how costs grow with the number of voters
//	bench observers  an upgrade of Theseus in waves and without, beside the last release; -sides chooses among them
//	bench fleet    a hundred members: staging, a rollout, and the loss of the voters
//	bench estate   a patch of 24 booted hosts in 8 clusters, beside two playbooks
//	bench stock    the measure patch on stock servers, with Debian's real updates
//	bench list     `host list` on a hundred booted hosts
//	bench patroni  what the clients of a Patroni stack notice of a maintenance and a patch, beside switchovers by hand
//	bench resting  the CPU that an idle host of that stack spends on Theseus, beside the last release
//	bench package  an upgrade with the package for one platform, beside the last release with its full zip
//	bench files    a release of 100,000 files, beside one of 10,000
//	bench services releases of 50 services at once, beside 5
//	bench year     the history, the status and the dashboard after a thousand releases
//
// The flag -handovers N, before the names, sets the number of hand-overs in the measure handover, and -members N
// the size of fleet and list. -clusters N and -reboot TIME size the estate, and -transcripts shows where a patch spends its time.
package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"runtime"
	"slices"
	"syscall"
	"time"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/e2e/released"
	"github.com/theseusd/theseus/internal/localrun"
)

// limit is the overall timeout, including builds.
const limit = 2 * time.Hour

// onRequest names the measures that run only on request, because they are slow.
var onRequest = []string{"scale", "fleet", "observers", "estate", "stock", "list", "patroni", "resting", "package", "files", "services", "year"}

type measure struct {
	name string
	run  func(context.Context, *bench) error
}

// measures lists all measures in the order in which they run.
var measures = []measure{
	{"service", service},
	{"patch", patch},
	{"undo", undo},
	{"offline", offline},
	{"backfill", backfill},
	{"turn", turn},
	{"waves", waves},
	{"tree", tree},
	{"releases", releases},
	{"teams", teams},
	{"stage", stage},
	{"memory", memory},
	{"changes", changes},
	{"rollout", rollout},
	{"handover", handover},
	{"busy", busy},
	{"drain", drain},
	{"hostile", hostile},
	{"reads", reads},
	{"traffic", traffic},
	{"writes", writes},
	{"etcd", etcd},
	{"idle", idle},
	{"loss", loss},
	{"trial", trial},
	{"scale", scale},
	{"observers", observers},
	{"fleet", fleet},
	{"estate", estate},
	{"stock", patchStock},
	{"list", list},
	{"patroni", patroni},
	{"resting", resting},
	{"package", platformPackage},
	{"files", manyFiles},
	{"services", manyServices},
	{"year", year},
}

func main() {
	if len(os.Args) == 2 && os.Args[1] == bareArg {
		exit(serveBare(os.Stdin, os.Stdout))
	}
	ctx, cancel := context.WithTimeoutCause(context.Background(), limit, fmt.Errorf("it took longer than %s", limit))
	defer cancel()
	ctx, stop := signal.NotifyContext(ctx, os.Interrupt, syscall.SIGTERM)
	defer stop()
	flag.Parse()
	exit(run(ctx, os.Stdout, flag.Args()))
}

func exit(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
		os.Exit(1)
	}
	os.Exit(0)
}

func run(ctx context.Context, w io.Writer, names []string) (err error) {
	wanted, err := named(names)
	if err != nil {
		return err
	}
	after, err := localrun.StartReaper("theseus-bench-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, after.End()) }()
	fmt.Fprintf(w, "%d cores, load %s; all numbers were measured in this run\n", runtime.NumCPU(), load())
	b, err := newBench(ctx, w, after.Dir)
	if err != nil {
		return err
	}
	var failures []error
	for _, m := range wanted {
		if err := m.run(ctx, b); err != nil {
			failures = append(failures, fmt.Errorf("%s: %w", m.name, err))
		}
		if ctx.Err() != nil {
			break
		}
	}
	return errors.Join(append(failures, context.Cause(ctx))...)
}

// named returns the measures with these names, or by default all but those in onRequest.
func named(names []string) (some []measure, err error) {
	for _, m := range measures {
		if len(names) == 0 && !slices.Contains(onRequest, m.name) || slices.Contains(names, m.name) {
			some = append(some, m)
		}
	}
	for _, name := range names {
		if !slices.ContainsFunc(some, func(m measure) bool { return m.name == name }) {
			return nil, fmt.Errorf("unknown measure %q; `go doc ./e2e/bench` lists them", name)
		}
	}
	return some, nil
}

// bench holds the builds and the output that all benchmarks share.
type bench struct {
	io.Writer
	builder *lab.Builder
	dir     string
	old     string // directory of the binaries of 1.0.0
	archive string // unsigned package of 1.1.0
}

func newBench(ctx context.Context, w io.Writer, dir string) (*bench, error) {
	builder, err := lab.NewBuilder(dir)
	if err != nil {
		return nil, err
	}
	b := &bench{Writer: w, builder: builder, dir: dir}
	if b.old, err = builder.Binaries(ctx, lab.Build{Version: "1.0.0"}); err != nil {
		return nil, err
	}
	next, err := builder.Binaries(ctx, lab.Build{Version: "1.1.0", Tags: "era"})
	if err != nil {
		return nil, err
	}
	b.archive, err = builder.Package(ctx, filepath.Join(b.old, "theseus"), "1.1.0", next, "")
	return b, err
}

// released returns the directory of the last release's binaries, as version 1.0.0.
func (b *bench) released(ctx context.Context) (string, error) {
	return b.builder.Binaries(ctx, lab.Build{Version: "1.0.0", Commit: lastRelease.Commit})
}

var lastRelease = released.All[len(released.All)-1]

// with runs do on a new cluster.
func (b *bench) with(ctx context.Context, size int, do func(*lab.Cluster) error) error {
	return b.withPlan(ctx, lab.Plan{Size: size}, do)
}

// withPlan runs do on a new cluster started from plan. It sets plan.Dir, and plan.Bin if that is empty.
func (b *bench) withPlan(ctx context.Context, plan lab.Plan, do func(*lab.Cluster) error) (err error) {
	dir, err := os.MkdirTemp(b.dir, "cluster-")
	if err != nil {
		return err
	}
	plan.Dir, plan.Bin = dir, cmp.Or(plan.Bin, b.old)
	c, err := lab.Start(ctx, plan)
	defer func() {
		end, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Minute)
		defer cancel()
		err = errors.Join(err, c.Close(end), os.RemoveAll(dir))
	}()
	if err != nil {
		return err
	}
	return do(c)
}

// paddedPackage returns the package padded to size bytes, plus less than a KiB.
func (b *bench) paddedPackage(size int64) (file string, err error) {
	info, err := os.Stat(b.archive)
	if err != nil {
		return "", err
	}
	file = filepath.Join(b.dir, fmt.Sprintf("fat-%d.zip", size))
	return file, lab.Enlarge(b.archive, file, size-info.Size())
}

const mib = 1 << 20
