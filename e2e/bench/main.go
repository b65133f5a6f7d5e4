// Command bench measures Theseus's performance on real members, each figure beside a baseline from
// the same machine and run. Results depend on the machine, so a missed target is marked but is not
// an error. A failed measurement is.
//
// Its arguments name the measures. Without any, it runs these:
//
//	service    a new build of etcd on three hosts, beside a playbook
//	patch      a patch and a reboot of three hosts, beside a playbook
//	offline    a release with an offline migration, beside the last release, a playbook and the bare commands
//	waves      a service on 30 hosts, in waves and one host at a time
//	releases   a release of 10,000 files and the return from it, beside a playbook
//	teams      five services at once and one after another, beside playbooks
//	memory     the staging of 256 MiB and of 2 GiB, beside bare transfers
//	rollout    an upgrade of Theseus under a client on each member, beside the last release
//	busy       the same upgrade under 600 clients at full speed
//	writes     the latency and the throughput of writes, beside the last release
//	idle       the CPU of an idle cluster
//	loss       the pause of writes after the leader is killed or frozen
//
// These are slow, and run only when named:
//
//	observers  an upgrade of many members in waves and without, beside the last release
//	estate     a patch of 24 booted hosts in 8 clusters, beside two playbooks
//	patroni    a maintenance and a patch as the clients of a Patroni stack see them, beside switchovers by hand
//	resting    the CPU that an idle host of that stack spends on Theseus, beside the last release
//	package    an upgrade of Theseus with the upload of a release's package, beside the last release
//	files      a release of 100,000 files, beside one of 10,000
//	services   releases of 50 services at once, beside 5
//	year       the history, the status and the dashboard after a thousand releases
//
// Flags go before the names. -members N sizes observers, and -sides chooses among its upgrades. -clusters N and
// -reboot TIME size the estate, and -transcripts shows where a run spends its time.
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
var onRequest = []string{"observers", "estate", "patroni", "resting", "package", "files", "services", "year"}

type measure struct {
	name string
	run  func(context.Context, *bench) error
}

// measures lists all measures in the order in which they run.
var measures = []measure{
	{"service", service},
	{"patch", patch},
	{"offline", offline},
	{"waves", waves},
	{"releases", releases},
	{"teams", teams},
	{"memory", memory},
	{"rollout", rollout},
	{"busy", busy},
	{"writes", writes},
	{"idle", idle},
	{"loss", loss},
	{"observers", observers},
	{"estate", estate},
	{"patroni", patroni},
	{"resting", resting},
	{"package", platformPackage},
	{"files", manyFiles},
	{"services", manyServices},
	{"year", year},
}

func main() {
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
