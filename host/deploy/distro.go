package deploy

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/host/tree"
	"github.com/theseusd/theseus/internal/os/shell"
)

// The code in distro*.go finds the distribution's packages that own adopted files, and puts those packages on hold.

// Distro is the package manager of the host whose files are below Root; "" is the real root.
type Distro struct{ Root string }

func (s Distro) has(program string, databases ...string) bool {
	_, err := exec.LookPath(program)
	return err == nil && slices.ContainsFunc(databases, func(path string) bool {
		_, err := os.Stat(s.Root + path)
		return err == nil
	})
}

// Dpkg reports whether dpkg manages the host. Only dpkg's packages can be put on hold.
func (s Distro) Dpkg() bool { return s.has("dpkg-query", "/var/lib/dpkg/status") }

func (s Distro) rpm() bool { return s.has("rpm", "/var/lib/rpm", "/usr/lib/sysimage/rpm") }

func run(ctx context.Context, stdin, program string, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Minute)
	defer cancel()
	var stderr bytes.Buffer
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Env = append(os.Environ(), "LC_ALL=C", "PATH="+os.Getenv("PATH")+":/usr/sbin:/sbin")
	cmd.Stdin, cmd.Stderr, cmd.WaitDelay = strings.NewReader(stdin), &stderr, time.Second
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("%s: %w: %s", program, err, shell.Excerpt(stderr.String()))
	}
	return string(out), err
}

func (s Distro) query(ctx context.Context, args ...string) (string, error) {
	out, err := run(ctx, "", "dpkg-query", append([]string{"--admindir=" + s.Root + "/var/lib/dpkg"}, args...)...)
	if exit := new(exec.ExitError); errors.As(err, &exit) && exit.ExitCode() == 1 {
		err = nil // one of the patterns matched nothing
	}
	return out, err
}

// Owners returns, for each package, the host paths of its files and links at or below paths. The
// target of an adopted link counts as that link.
func (s Distro) Owners(ctx context.Context, paths []string) (map[string][]string, error) {
	names := s.names(paths)
	listed, err := s.list(ctx, names)
	if err != nil {
		return nil, err
	}
	owners := map[string][]string{}
	for line := range strings.Lines(listed) {
		packages, file, _ := strings.Cut(strings.TrimSuffix(line, "\n"), ": ")
		if strings.Contains(packages, "diversion ") {
			continue
		}
		for _, n := range names {
			if !tree.Within(file, n.alias) {
				continue
			}
			path := n.path + file[len(n.alias):]
			if info, err := os.Stat(s.Root + path); err != nil || info.IsDir() {
				continue // skip directories, which many packages may share
			}
			for name := range strings.SplitSeq(packages, ", ") {
				owners[name] = append(owners[name], path)
			}
		}
	}
	return owners, nil
}

// name is a path under which the package manager may know an adopted path.
type name struct{ path, alias string }

func (s Distro) names(paths []string) (all []name) {
	root, _ := filepath.EvalSymlinks(s.Root + "/")
	for _, path := range paths {
		aliases := []string{path}
		if target, err := filepath.EvalSymlinks(s.Root + path); err == nil && tree.Within(target, root) {
			aliases = append(aliases, filepath.Join("/", target[len(root):]))
		}
		for _, alias := range aliases {
			all = append(all, name{path, alias})
			// With a merged /usr, a package may list /usr/sbin/x as /sbin/x.
			if short, cut := strings.CutPrefix(alias, "/usr/"); cut && sameFile(s.Root+"/"+short, s.Root+alias) {
				all = append(all, name{path, "/" + short})
			}
		}
	}
	return slices.Compact(all)
}

func sameFile(a, b string) bool {
	one, errA := os.Lstat(a)
	other, errB := os.Lstat(b)
	return errA == nil && errB == nil && os.SameFile(one, other)
}

// list returns lines of "package: file" that include all files at or below the names.
func (s Distro) list(ctx context.Context, names []name) (string, error) {
	switch {
	case s.Dpkg():
		args := []string{"--search", "--"}
		literal := strings.NewReplacer(`\`, `\\`, "*", `\*`, "?", `\?`, "[", `\[`)
		for _, n := range names {
			args = append(args, literal.Replace(n.alias), literal.Replace(n.alias)+"/*")
		}
		return s.query(ctx, args...)
	case s.rpm():
		return run(ctx, "", "rpm", "--root", s.Root+"/", "--query", "--all", "--queryformat", `[%{=NAME}: %{FILENAMES}\n]`)
	}
	return "", nil
}

// Hold is like apt-mark hold, for the dpkg below Root.
func (s Distro) Hold(ctx context.Context, names []string) error { return s.mark(ctx, names, "hold") }

// Unhold is like apt-mark unhold.
func (s Distro) Unhold(ctx context.Context, names []string) error {
	return s.mark(ctx, names, "install")
}

func (s Distro) mark(ctx context.Context, names []string, want string) error {
	if len(names) == 0 {
		return nil
	}
	selections := strings.Join(names, " "+want+"\n") + " " + want + "\n"
	_, err := run(ctx, selections, "dpkg", "--admindir="+s.Root+"/var/lib/dpkg", "--set-selections")
	return err
}
