// Command screenshots takes pictures of the dashboard in its main states, of three real
// members: one build fails and is reverted, and the next one is rolled out. Then the example
// service is patched, and upgraded across a point of no return. Last, nine hosts are patched, which needs root.
//
//	screenshots DIR
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/theseusd/theseus/e2e/browser"
	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/internal/localrun"
)

// limit is the overall timeout, including builds.
const limit = 40 * time.Minute

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx, os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "screenshots:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, args []string) (err error) {
	after, err := localrun.StartReaper("theseus-screenshots-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, after.End()) }()
	ctx, cancel := context.WithTimeoutCause(ctx, limit, fmt.Errorf("it took longer than %s", limit))
	defer cancel()
	if len(args) != 1 {
		return errors.New("expected one argument: the output directory for the screenshots")
	}
	if err := os.MkdirAll(args[0], 0o755); err != nil {
		return err
	}
	w, err := lab.NewBuilder(after.Dir)
	if err != nil {
		return err
	}
	if err := pictureScenes(ctx, w, args[0]); err != nil {
		return err
	}
	fmt.Println("estate")
	return pictureEstate(ctx, w, args[0])
}

func pictureScenes(ctx context.Context, w *lab.Builder, out string) error {
	s := &studio{out: out}
	if err := s.open(ctx, w); err != nil {
		return err
	}
	defer s.close(context.WithoutCancel(ctx))
	for _, scene := range slices.Concat(scenes, serviceScenes) {
		fmt.Println(scene.name)
		if err := s.play(scene); err != nil {
			return fmt.Errorf("%s: %w", scene.name, err)
		}
	}
	return nil
}

// studio holds a cluster and its dashboard, open on several screens.
type studio struct {
	service
	out     string
	cli     string
	good    string // archives
	bad     string
	cluster *lab.Cluster
	browser *browser.Browser
	screens map[string]*browser.Page
}

func (s *studio) open(ctx context.Context, w *lab.Builder) error {
	old, err := w.Binaries(ctx, lab.Build{Version: "1.0.0"})
	if err != nil {
		return err
	}
	cli := filepath.Join(old, "theseus")
	s.cli = cli
	key, err := w.Key(ctx, cli, "release")
	if err != nil {
		return err
	}
	for archive, build := range map[*string]lab.Build{&s.bad: {Version: "1.0.1", Fault: "panic"}, &s.good: {Version: "1.1.0", Tags: "era"}} {
		bin, err := w.Binaries(ctx, build)
		if err != nil {
			return err
		}
		if *archive, err = w.Package(ctx, cli, build.Version, bin, key); err != nil {
			return err
		}
	}
	if s.cluster, err = lab.Start(ctx, lab.Plan{Dir: filepath.Join(w.Dir, "cluster"), Bin: old, TrustedKey: key + ".pub", Prepare: lab.WithServices}); err != nil {
		return err
	}
	if err := s.openService(ctx, w, key); err != nil {
		return err
	}
	if s.browser, err = browser.Start(ctx); err != nil {
		return err
	}
	return s.logIn()
}

// logIn opens the dashboard of a follower on each screen.
func (s *studio) logIn() error {
	password, err := os.ReadFile(filepath.Join(s.cluster.Members[0].Data(), "admin-password"))
	if err != nil {
		return err
	}
	s.screens = map[string]*browser.Page{}
	for name, screen := range map[string]browser.Screen{"light": browser.Desk, "dark": {Width: browser.Desk.Width, Height: browser.Desk.Height, Dark: true}, "phone": browser.Phone} {
		p, err := openDashboard(s.browser, s.cluster.Members[1].Endpoint(), strings.TrimSpace(string(password)), screen)
		if err != nil {
			return err
		}
		s.screens[name] = p
	}
	return nil
}

// openDashboard opens a dashboard, and logs in as admin.
func openDashboard(b *browser.Browser, endpoint, password string, screen browser.Screen) (*browser.Page, error) {
	p, err := b.Open(endpoint+"/", screen)
	if err != nil {
		return nil, err
	}
	return p, errors.Join(p.Type("user", "admin"), p.Type("password", password), p.Click("Log in"), p.Await("live, through"))
}

func (s *studio) close(ctx context.Context) {
	if s.browser != nil {
		s.browser.Close()
	}
	if s.cluster != nil {
		s.cluster.Close(ctx) // the reaper kills any leftovers
	}
	if s.kv != nil {
		s.kv.Close(ctx)
	}
}
