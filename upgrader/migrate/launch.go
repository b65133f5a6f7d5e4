package migrate

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"syscall"

	"github.com/theseusd/theseus/internal/os/child"
	"github.com/theseusd/theseus/model"
)

// The verbs passed to a migration's program as its only argument.
const (
	verbRun      = "run"
	verbEstimate = "estimate" // report the amount of work; read-only
	verbCheck    = "check"    // verify that nothing is left; read-only
	verbUndo     = "undo"     // reverse the migration
)

// settings is the members' configuration directory, which may hold a join token.
const settings = "/etc/theseus"

// launch extracts a migration's program, issues a temporary API credential (a pass) for it, and calls f to
// run it. It removes both afterwards.
func (r *Runner) launch(ctx context.Context, up *model.Upgrade, m model.Migration, verb string, pass model.Pass, f func(*Program) error) error {
	dir, path, err := r.unpack(ctx, up.Archive, m)
	if err != nil {
		return fmt.Errorf("unpack the migration %s: %w", m.Name, err)
	}
	secret, done := r.passes.issue(pass)
	one := Program{Path: path, Args: []string{verb}, Dir: dir, Memory: m.Memory, Polite: true, Files: r.files(dir), Env: []string{
		"PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "HOME=" + dir, "TMPDIR=" + dir, "LANG=C",
		"THESEUS_ENDPOINT=" + r.Endpoint, "THESEUS_TOKEN=" + secret, "THESEUS_CA_CERT=" + r.CACert,
		"THESEUS_MIGRATION=" + m.Name, "THESEUS_PHASE=" + string(m.Phase), "THESEUS_FROM=" + up.From, "THESEUS_TO=" + up.Archive.Version,
	}}
	err = f(&one)
	done()
	return errors.Join(err, os.RemoveAll(dir))
}

// files returns a migration's file access: its own directory, system files and the API's CA certificate.
func (r *Runner) files(dir string) *child.Files {
	return &child.Files{Own: dir, Read: append(child.System(), r.CACert), Hidden: append([]string{r.DataDir, settings}, r.Hidden...)}
}

// unpack extracts a migration's program into a new directory, and verifies it against the attested digest.
func (r *Runner) unpack(ctx context.Context, a model.Archive, m model.Migration) (dir, path string, err error) {
	want := m.Images[r.Self.Platform]
	pkg, err := r.OpenPackage(ctx, a)
	if err != nil {
		return "", "", err
	}
	from, _, err := pkg.Migration(m.Name, r.Self.Platform)
	if err != nil {
		return "", "", err
	}
	defer from.Close()
	if err := os.MkdirAll(r.directory(), 0o700); err != nil {
		return "", "", err
	}
	if child.Noexec(r.directory()) {
		return "", "", fmt.Errorf("%s: %w: remount it with exec", r.directory(), child.ErrNoexec)
	}
	if dir, err = os.MkdirTemp(r.directory(), m.Name+"-"); err != nil {
		return "", "", err
	}
	path = filepath.Join(dir, m.Name)
	if err := writeExecutable(path, from, want); err != nil {
		return "", "", errors.Join(err, os.RemoveAll(dir))
	}
	return dir, path, nil
}

// writeExecutable writes and verifies a program. It does not sync, because the program is extracted again
// after a crash.
func writeExecutable(path string, from io.Reader, want string) error {
	// Block forks: a child forked now would hold the file open for writing until its own exec, causing
	// ETXTBSY.
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	to, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o700)
	if err != nil {
		return err
	}
	sum := sha256.New()
	_, err = io.Copy(io.MultiWriter(to, sum), from)
	if err = errors.Join(err, to.Close()); err != nil {
		return err
	}
	if is := "sha256:" + hex.EncodeToString(sum.Sum(nil)); is != want {
		return fmt.Errorf("its digest is %s, but %q was attested", is, want)
	}
	return nil
}

// directory returns the parent directory of extracted programs.
func (r *Runner) directory() string { return filepath.Join(r.DataDir, "migrations") }

// Clean removes the programs left by a crashed process. Call it before jobs run.
func (r *Runner) Clean() error { return os.RemoveAll(r.directory()) }
