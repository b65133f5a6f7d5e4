// Package nginx is the code of the recipe for nginx.
package nginx

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"

	"github.com/theseusd/theseus/host/recipe"
	"github.com/theseusd/theseus/host/recipe/driver"
	"github.com/theseusd/theseus/internal/text/lazyregexp"
	"github.com/theseusd/theseus/model/manifest"
)

// Driver is called by the recipe nginx.
var Driver = driver.Driver{
	Name:    "nginx",
	Starts:  func(l recipe.Launch) bool { return filepath.Base(l.Next.Args[0]) == "nginx" },
	Probe:   probe,
	Clients: clients,
	Commands: map[manifest.Command]func(context.Context, *driver.Instance) error{
		manifest.Check: check, manifest.Drain: drain, manifest.Undrain: undrain,
	},
}

// server is this host's nginx.
type server struct {
	*driver.Instance
	file   string // the main configuration file
	config block
}

func program(in *driver.Instance) string {
	if args := in.Next.Args; len(args) > 0 && filepath.Base(args[0]) == "nginx" {
		return args[0]
	}
	return "/usr/sbin/nginx"
}

var (
	builtFile    = lazyregexp.New(`--conf-path=(\S+)`)
	builtVersion = lazyregexp.New(`nginx version: [^/\s]+/([\d.]+)`)
)

// built returns the first group of a pattern in what a program prints for -V, or "".
func built(ctx context.Context, program string, pattern *lazyregexp.Regexp) string {
	out, _ := exec.CommandContext(ctx, program, "-V").CombinedOutput()
	if match := pattern.FindSubmatch(out); match != nil {
		return string(match[1])
	}
	return ""
}

func find(ctx context.Context, in *driver.Instance) (s server, err error) {
	found := driver.Found{Value: in.Next.Flag("-c"), Origin: "-c of " + in.Unit}
	if found.Value == "" && in.Getenv("NGINX_CONF") == "" {
		found = driver.Found{Value: built(ctx, program(in), builtFile), Origin: program(in) + " -V"}
	}
	s = server{Instance: in, file: in.Setting("NGINX_CONF", found, driver.Default("/etc/nginx/nginx.conf"))}
	if prefix := in.Next.Flag("-p"); prefix != "" && !filepath.IsAbs(s.file) {
		s.file = filepath.Join(prefix, s.file)
	}
	if s.config, err = readConfig(s.file, filepath.Dir(s.file), 0); err != nil {
		return s, in.Using(fmt.Errorf("read the configuration: %w", err), "NGINX_CONF")
	}
	return s, nil
}

// master returns the PID of the master process.
func (s server) master() (int, error) {
	if s.Getenv("PID_FILE") == "" && s.Running.PID != 0 {
		return s.Running.PID, nil
	}
	text, err := os.ReadFile(s.Setting("PID_FILE", s.config.first("pid"), driver.Default("/run/nginx.pid")))
	pid, _ := strconv.Atoi(strings.TrimSpace(string(text)))
	if name, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid)); err == nil && !strings.Contains(string(name), "nginx") {
		err = errors.New("its process has ended")
	}
	if err != nil {
		return 0, s.Using(fmt.Errorf("nginx does not run: %w", err), "PID_FILE")
	}
	return pid, nil
}

// probe asks the master's program for the version, because server_tokens may hide it.
func probe(ctx context.Context, in *driver.Instance) (state driver.State, err error) {
	s, err := find(ctx, in)
	if err != nil {
		return state, err
	}
	pid, err := s.master()
	if err != nil {
		return state, err
	}
	state.Version = built(ctx, fmt.Sprintf("/proc/%d/exe", pid), builtVersion)
	s.drainFile() // `service test` shows whether one is found
	if in.Getenv("URL") != "" {
		return state, in.Using(in.GetOK(ctx, in.Setting("URL")), "URL")
	}
	// The file may name a listener that only the next start opens.
	err = errors.New("the configuration has no listener for TCP")
	for _, site := range s.config.sites() {
		in.Setting("URL", driver.Found{Value: site.String(), Origin: site.file})
		if err = s.ask(ctx, site); !errors.Is(err, syscall.ECONNREFUSED) {
			break
		}
	}
	if err != nil {
		err = fmt.Errorf("%w: check nginx, or set URL in %s to a page of this host", in.Using(err, "URL"), in.EnvFile())
	}
	return state, err
}

// ask takes any answer below 500 for a sign of a working server, since the page may need a login or be missing.
func (s server) ask(ctx context.Context, at site) error {
	ctx, cancel := s.Request(ctx)
	defer cancel()
	if at.scheme == "tcp" {
		conn, err := new(net.Dialer).DialContext(ctx, "tcp", at.address)
		if err != nil {
			return err
		}
		return conn.Close()
	}
	return driver.RepeatIfLimited(ctx, at.get)
}

func (at site) get(ctx context.Context) error {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, at.String(), nil)
	if err != nil {
		return err
	}
	r.Host = cmp.Or(at.name, r.Host)
	// The listener is this host's own, and the request has no secret.
	answer, err := (&http.Transport{TLSClientConfig: &tls.Config{ServerName: at.name, InsecureSkipVerify: true}}).RoundTrip(r)
	if err != nil {
		return err
	}
	answer.Body.Close()
	if _, err := os.Stat(at.drainFile); err == nil || answer.StatusCode < http.StatusInternalServerError {
		return nil
	}
	return fmt.Errorf("ask nginx: %w", driver.StatusError(answer))
}

// check has the new program test the configuration, with the options of the unit.
func check(ctx context.Context, in *driver.Instance) error {
	s, err := find(ctx, in)
	if err != nil {
		return err
	}
	if _, err := os.Stat(filepath.Dir(s.drainFile())); err != nil {
		return in.Using(fmt.Errorf("the drain could not create its file: %w: create that directory", err), "DRAIN_FILE")
	}
	args := []string{"-t", "-q", "-c", s.file}
	for _, flag := range []string{"-p", "-g", "-e"} {
		if value := in.Next.Flag(flag); value != "" {
			args = append(args, flag, value)
		}
	}
	return in.RunNew(ctx, program(in), args...)
}
