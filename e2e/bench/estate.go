package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/theseusd/theseus/e2e/lab"
)

var (
	estateClusters = flag.Int("clusters", 8, "clusters of three hosts in the measure estate")
	estateReboot   = flag.Duration("reboot", 30*time.Second, "how long a rebooting host stays off in the measure estate")
	transcripts    = flag.Bool("transcripts", false, "print the transcript of each patch by Theseus")
)

const etcdHealthy = "etcdctl endpoint health"

// etcdEstate is a set of etcd clusters that Theseus and two playbooks patch in turn. Consecutive hosts are in different
// clusters, so the voters of Theseus are too, and a playbook's batch has one host of each cluster.
type etcdEstate struct {
	*lab.Network
	apt           *lab.Repository
	api           *lab.HostAPI
	dir, password string
	version       int // of the package that each round updates
}

// estate patches and reboots many clusters. It prints each result at once, because the serial playbook takes long.
func estate(ctx context.Context, b *bench) (err error) {
	if *estateClusters < 1 || *estateClusters > 80 {
		return errors.New("-clusters must be from 1 to 80")
	}
	root, err := b.playbookRoot(ctx)
	if err != nil {
		return err
	}
	e := etcdEstate{dir: filepath.Join(b.dir, filepath.Base(b.dir)+"-estate")}
	e.Network, err = lab.BootNetwork(ctx, e.dir, root, members**estateClusters)
	defer func() { err = errors.Join(err, e.Close(context.WithoutCancel(ctx))) }()
	if err != nil {
		return err
	}
	if err := e.prepare(ctx, root, b.old); err != nil {
		return err
	}
	e.Firmware = *estateReboot
	ours, err := e.withTheseus(ctx, b)
	if err != nil {
		return err
	}
	for _, serial := range []int{*estateClusters, 1} {
		if err := writePlaybook(e.dir, serial, etcdHealthy); err != nil {
			return err
		}
		theirs, err := e.round(ctx, e.playbook(ctx))
		if err != nil {
			return err
		}
		t := table{title: fmt.Sprint("the same patch by a playbook with serial: ", serial)}
		if serial > 1 {
			t.add("one host of each cluster at once", "%.1f s", theirs)
			t.aim("Theseus, in proportion", "%.2f", ours/theirs, 1)
		} else {
			t.add("one host at a time", "%.1f s", theirs)
			t.aim("Theseus, in proportion", "%.2f", ours/theirs, 0.25)
		}
		t.print(b)
	}
	return nil
}

// withTheseus prints and returns the seconds of a patch. Its limit is four turns: the first host, and three of each cluster.
func (e *etcdEstate) withTheseus(ctx context.Context, b *bench) (float64, error) {
	took, err := e.round(ctx, e.CLI(ctx, e.Hosts[0], e.password, "host", "patch", "--yes", "--probation", "0", "--parallel", "100%"))
	if err != nil {
		return 0, err
	}
	transcript, err := b.transcript(ctx, e.api)
	granted, grantErr := timesOf(transcript, ": turn granted")
	done, doneErr := timesOf(transcript, ": done")
	if err := errors.Join(err, grantErr, doneErr); err != nil {
		return 0, err
	}
	turn := done[0].Sub(granted[0]).Seconds()
	t := table{title: fmt.Sprintf("a patch of %d hosts in %d etcd clusters, with three voters and reboots of %s",
		len(e.Hosts), *estateClusters, e.Firmware)}
	t.add("Theseus, --parallel 100%, probation 0", "%.1f s", took)
	t.add("  before the first turn and after the last", "%.1f s", took-done[len(done)-1].Sub(granted[0]).Seconds())
	t.add("the first turn, which goes alone", "%.1f s", turn)
	t.aim("Theseus, in proportion to four such turns", "%.2f", took/(4*turn), 1.3)
	t.print(b)
	return took, nil
}

// transcript returns the transcript of the last run, and prints it if the flag asks for that.
func (b *bench) transcript(ctx context.Context, api *lab.HostAPI) ([]string, error) {
	p, err := lab.AskHosts[struct{ Params lab.Status }](ctx, api, lab.StatusPath+"?consistent=true")
	if *transcripts {
		fmt.Fprintln(b, strings.Join(p.Params.Transcript, "\n"))
	}
	return p.Params.Transcript, err
}

func (e *etcdEstate) prepare(ctx context.Context, root, bin string) (err error) {
	e.apt = e.NewRepository()
	if _, err := lab.NotesDeb("0", "").Build(ctx, e.Shared+"/debs/oldest"); err != nil {
		return err
	}
	if _, err := e.InstallDebian(ctx, root, e.apt, []string{"etcd-server", "etcd-client", "python3-apt"}, nil); err != nil {
		return err
	}
	if e.password, err = e.SetUpTheseus(ctx, bin); err != nil {
		return err
	}
	if e.api, err = e.API(e.password); err != nil {
		return err
	}
	for first := range *estateClusters {
		var names []string
		for i := first; i < len(e.Hosts); i += *estateClusters {
			names = append(names, e.Hosts[i].Name)
		}
		cluster := e.Part(names...)
		const start = "systemctl daemon-reload; systemctl start etcd; theseus service register --yes; THESEUS_UNDO=false theseus host enable"
		if err := cluster.Each(ctx, cluster.EtcdSettings(time.Second)+start); err != nil {
			return err
		}
	}
	return connectAnsible(e.dir, e.Network)
}

func (e *etcdEstate) playbook(ctx context.Context) *exec.Cmd {
	var order []string
	for _, h := range e.Hosts {
		order = append(order, h.IP)
	}
	return playbookCommand(ctx, e.dir, order)
}

// round publishes an update that needs a reboot, and returns the seconds in which cmd brings it to every host.
func (e *etcdEstate) round(ctx context.Context, cmd *exec.Cmd) (float64, error) {
	e.version++
	if err := e.apt.Publish(ctx, lab.NotesDeb(fmt.Sprint(e.version), lab.NeedsReboot)); err != nil {
		return 0, err
	}
	if err := e.api.AwaitClusters(ctx, "etcd", len(e.Hosts)); err != nil {
		return 0, err
	}
	began := time.Now()
	out, err := cmd.CombinedOutput()
	took := time.Since(began)
	if err != nil {
		return 0, fmt.Errorf("%s: %w\n%s", cmd, err, out)
	}
	for _, h := range e.Hosts {
		if reboots := h.Boots() - e.version; reboots != 1 {
			return 0, fmt.Errorf("%s rebooted %s %d times", cmd, h.Name, reboots)
		}
	}
	return took.Seconds(), e.Each(ctx, fmt.Sprintf("grep -x %d /usr/share/notes/version; test ! -e /run/reboot-required", e.version))
}
