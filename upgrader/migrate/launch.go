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

	"github.com/theseusd/theseus/internal/child"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/migrate/program"
)

// What a migration's program is asked for, as its one argument.
const (
	verbRun      = "run"
	verbEstimate = "estimate" // how much there is to do; it may only read
	verbCheck    = "check"    // whether nothing is left; it may only read
	verbUndo     = "undo"     // move back what was moved
)

// settings is where members are configured, perhaps with a join token.
const settings = "/etc/theseus"

// launch unpacks a migration's program, with a pass of its own, and has f run it. Nothing of
// both is left afterwards.
func (r *Runner) launch(ctx context.Context, up *model.Upgrade, m model.Migration, verb string, pass model.Pass, f func(*program.Program) error) error {
	dir, path, err := r.unpack(ctx, up.Archive, m)
	if err != nil {
		return fmt.Errorf("unpack the migration %s: %w", m.Name, err)
	}
	secret, done := r.passes.issue(pass)
	one := program.Program{Path: path, Args: []string{verb}, Dir: dir, Memory: m.Memory, Polite: true, Files: r.files(dir), Env: []string{
		"PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "HOME=" + dir, "TMPDIR=" + dir, "LANG=C",
		"THESEUS_ENDPOINT=" + r.Endpoint, "THESEUS_TOKEN=" + secret, "THESEUS_CA_CERT=" + r.CACert,
		"THESEUS_MIGRATION=" + m.Name, "THESEUS_PHASE=" + string(m.Phase), "THESEUS_FROM=" + up.From, "THESEUS_TO=" + up.Archive.Version,
	}}
	err = f(&one)
	done()
	return errors.Join(err, os.RemoveAll(dir))
}

// files are those that a migration may reach: its own, and no other of this member's but
// the CA that its API is known by.
func (r *Runner) files(dir string) *child.Files {
	return &child.Files{Own: dir, Read: append(child.System(), r.CACert), Hidden: append([]string{r.DataDir, settings}, r.Hidden...)}
}

// unpack puts the program of a migration into a directory of its own. It runs only if it is
// the one that the members attested.
func (r *Runner) unpack(ctx context.Context, a model.Archive, m model.Migration) (dir, path string, err error) {
	want := m.Images[r.Self.Platform]
	pkg, err := r.Package(ctx, a)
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

// writeExecutable is not synced: after a crash it is unpacked anew.
func writeExecutable(path string, from io.Reader, want string) error {
	// A child that is forked meanwhile would have it open for writing until its own
	// exec, and nobody could execute it.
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
		return fmt.Errorf("it is %s, and %q was attested", is, want)
	}
	return nil
}

// directory holds the programs of migrations at work.
func (r *Runner) directory() string { return filepath.Join(r.DataDir, "migrations") }

// Clean removes what a process that died has left of migrations. It is called before jobs
// run.
func (r *Runner) Clean() error { return os.RemoveAll(r.directory()) }
