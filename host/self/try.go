package self

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/host/pkgmgr"
	"github.com/theseusd/theseus/host/rootcall"
	"github.com/theseusd/theseus/internal/os/shell"
	"github.com/theseusd/theseus/model"
)

// tryLimit is the time in which a program must answer.
const tryLimit = 2 * time.Minute

// broken returns the error for a package whose programs do not work. Its kind keeps the member from advising an installation by hand.
func broken(format string, args ...any) error {
	return model.Problemf(model.Malformed, format+": upgrade to a later version that works", args...)
}

// try runs both new programs, and returns the units of their release.
func (h Helper) try(ctx context.Context, version string) (units map[string]string, err error) {
	ctx, cancel := context.WithTimeout(ctx, tryLimit)
	defer cancel()
	id, err := h.tryHelper(ctx)
	if err != nil {
		return nil, broken("the new root helper does not start (%v)", err)
	}
	if id.Version != version {
		return nil, broken("the new root helper says that it is %.64q, not %s", id.Version, version)
	}
	out, err := pkgmgr.Run(ctx, h.file(newCLI), "--version")
	if err != nil {
		return nil, broken("the new CLI does not start (%v)", err)
	}
	if !slices.Contains(strings.Fields(out), version) {
		return nil, broken("the new CLI says that it is %.64q, not %s", strings.TrimSpace(out), version)
	}
	return id.Units, nil
}

// tryHelper starts the new helper as systemd would, but with a private socket and an empty host, and calls it.
func (h Helper) tryHelper(ctx context.Context) (id rootcall.Identity, err error) {
	dir := h.file("trial")
	if err := os.Mkdir(dir, 0o700); err != nil {
		return id, err
	}
	defer os.RemoveAll(dir)
	const socket = "/socket"
	passed, err := listen(dir + socket)
	if err != nil {
		return id, err
	}
	var output strings.Builder
	cmd := exec.Command("/bin/sh", "-c", `LISTEN_PID=$$ LISTEN_FDS=1 exec "$@"`, "sh",
		h.file(newHelper), "service-helper", "--user", "root", "--service-root", dir)
	cmd.Env = []string{"PATH=" + pkgmgr.SearchPath}
	cmd.ExtraFiles = []*os.File{passed}
	cmd.Stderr = &output
	cmd.WaitDelay = time.Second
	err = cmd.Start()
	passed.Close() // the call now fails as soon as the helper exits
	if err != nil {
		return id, err
	}
	id, err = rootcall.Identify(ctx, dir+socket)
	cmd.Process.Kill()
	ended := cmd.Wait()
	switch {
	case err == nil:
		return id, nil
	case errors.Is(ctx.Err(), context.DeadlineExceeded):
		return id, fmt.Errorf("no answer within %s", tryLimit)
	case output.Len() > 0:
		return id, errors.New(shell.Excerpt(output.String()))
	}
	return id, fmt.Errorf("%v; %v", ended, err)
}

// listen returns a listening socket that only its one descriptor keeps open.
func listen(path string) (*os.File, error) {
	l, err := net.ListenUnix("unix", &net.UnixAddr{Name: path, Net: "unix"})
	if err != nil {
		return nil, err
	}
	defer l.Close()
	l.SetUnlinkOnClose(false)
	return l.File()
}
