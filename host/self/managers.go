package self

import (
	"archive/tar"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"path"
	"strings"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/apt"
	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/dnf"
	"github.com/theseusd/theseus/host/pkgmgr"
	"github.com/theseusd/theseus/staging"
)

// packagedHelper is the helper's place in the deb and the rpm.
const packagedHelper = "/usr/libexec/theseus/theseusd"

// manager is a package manager that installs one file. apt and dnf would refuse to repeat an interrupted installation.
type manager struct {
	kind       string
	checkLocks func() error
	// inspect fails unless the file is Theseus, and can be installed alone. It returns the hex SHA-256 of the helper in it.
	inspect func(ctx context.Context, file string) (string, error)
	// install is the command without the file. It syncs each file before it replaces the old one, and may be repeated.
	install []string
}

var managers = map[string]manager{
	"dpkg": {kind: "deb", checkLocks: apt.Manager{}.CheckLocks, inspect: inspectDeb,
		install: []string{"dpkg", "--force-confdef", "--force-confold", "--refuse-unsafe-io", "--install"}},
	"rpm": {kind: "rpm", checkLocks: dnf.Manager{}.CheckLocks, inspect: inspectRPM,
		install: []string{"rpm", "--define", "_flush_io 1", "--upgrade", "--replacepkgs"}},
}

func (m manager) file() string { return "theseus." + m.kind }

// check refuses a deb or rpm that would install another helper than the one that was tried.
func (m manager) check(ctx context.Context, file, tried string) error {
	packed, err := m.inspect(ctx, file)
	if err != nil {
		return err
	}
	sum, _, err := disk.HashFile(tried)
	if err != nil {
		return err
	}
	if packed != fmt.Sprintf("%x", sum) {
		return host.Refused("the package's %s has another theseusd than the package itself: build both from the same programs", m.kind)
	}
	return nil
}

// owner returns the package manager that has installed a file, or "".
func owner(ctx context.Context, file string) (string, error) {
	for _, query := range []struct {
		manager string
		command []string
	}{
		{"dpkg", []string{"dpkg-query", "--search"}},
		{"rpm", []string{"rpm", "--query", "--queryformat", "%{NAME}: ", "--file"}},
	} {
		out, err := pkgmgr.Run(ctx, query.command[0], append(query.command[1:], file)...)
		unowned := strings.Contains(fmt.Sprint(out, err), "no path found matching") || strings.Contains(out, "is not owned by any package")
		switch {
		case errors.Is(err, exec.ErrNotFound), unowned:
		case err != nil:
			return "", fmt.Errorf("find the package of %s: %w", file, err)
		case !strings.HasPrefix(out, staging.Product+": "):
			return "", host.Refused("%s is diverted, or in another package than theseus (%.100q)", file, strings.TrimSpace(out))
		default:
			return query.manager, nil
		}
	}
	return "", nil
}

func checkName(name string) error {
	if name = strings.TrimSpace(name); name != staging.Product {
		return host.Refused("the package's installer is of %.64q, not of theseus: build it with `make release`", name)
	}
	return nil
}

func inspectDeb(ctx context.Context, file string) (string, error) {
	name, err := pkgmgr.Run(ctx, "dpkg-deb", "--field", file, "Package")
	if err != nil {
		return "", err
	}
	if err := checkName(name); err != nil {
		return "", err
	}
	want, err := pkgmgr.Run(ctx, "dpkg-query", "--show", "--showformat", "${db:Status-Want}", staging.Product)
	if err != nil {
		return "", err
	}
	if want == "hold" {
		return "", host.Refused("root has put the package theseus on hold: run `sudo apt-mark unhold theseus` there")
	}
	if err := checkAlone(ctx, file); err != nil {
		return "", err
	}
	files, err := pkgmgr.Run(ctx, "dpkg-deb", "--fsys-tarfile", file)
	if err != nil {
		return "", err
	}
	return hashInTar(strings.NewReader(files), packagedHelper)
}

// checkAlone refuses a deb that needs a change of another package. dpkg would notice that only after it has replaced the files.
func checkAlone(ctx context.Context, file string) error {
	out, err := pkgmgr.Run(ctx, "apt-get", "install", "--simulate", "--no-remove", "--no-install-recommends", file)
	if err != nil {
		return err
	}
	for line := range strings.Lines(out) {
		if words := strings.Fields(line); len(words) > 1 && words[0] == "Inst" && words[1] != staging.Product {
			return host.Refused("the new deb needs another version of %s: install that there", words[1])
		}
	}
	return nil
}

// hashInTar returns the hex SHA-256 of a file in a tar, or "" if there is none.
func hashInTar(r io.Reader, name string) (string, error) {
	for files := tar.NewReader(r); ; {
		entry, err := files.Next()
		if err == io.EOF {
			return "", nil
		}
		if err != nil {
			return "", err
		}
		if path.Join("/", entry.Name) == name {
			sum := sha256.New()
			_, err := io.Copy(sum, files)
			return fmt.Sprintf("%x", sum.Sum(nil)), err
		}
	}
}

func inspectRPM(ctx context.Context, file string) (string, error) {
	out, err := pkgmgr.Run(ctx, "rpm", "--query", "--queryformat", `%{NAME}\n[%{FILENAMES} %{FILEDIGESTS}\n]`, "--package", file)
	if err != nil {
		return "", err
	}
	name, _, _ := strings.Cut(out, "\n")
	if err := checkName(name); err != nil {
		return "", err
	}
	if _, err := pkgmgr.Run(ctx, "rpm", "--upgrade", "--replacepkgs", "--test", file); err != nil {
		return "", err
	}
	_, rest, _ := strings.Cut(out, "\n"+packagedHelper+" ")
	sum, _, _ := strings.Cut(rest, "\n")
	return sum, nil
}
