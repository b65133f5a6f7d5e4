// Package podman is the code of the recipe for a container that a unit runs with podman.
package podman

import (
	"archive/tar"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path"
	"slices"
	"strings"

	"github.com/theseusd/theseus/host/recipe"
	"github.com/theseusd/theseus/host/recipe/driver"
	"github.com/theseusd/theseus/model/manifest"
)

// Driver is called by the recipe podman.
var Driver = driver.Driver{
	Name:   "podman",
	Starts: starts,
	Adapt: func(name string, l recipe.Launch) string {
		name = strings.Replace(name, "name: podman", "name: "+recipe.NameOfUnit(l.Unit), 1)
		return strings.ReplaceAll(name, exampleArchive, cmp.Or(archiveOf(l), exampleArchive))
	},
	Probe:    probe,
	Clients:  clients,
	Commands: map[manifest.Command]func(context.Context, *driver.Instance) error{manifest.Check: check},
}

const exampleArchive = "/usr/lib/myapp/image.tar"

// container is a part of what `podman container inspect` prints.
type container struct {
	Image  string // its ID
	State  struct{ Status string }
	Config struct {
		Labels      map[string]string
		Healthcheck struct{ Test []string }
	}
	HostConfig struct {
		PortBindings map[string][]struct{ HostIP, HostPort string }
	}
}

// podman runs the unit's podman with the unit's global options, such as --root.
func podman(ctx context.Context, in *driver.Instance, args ...string) ([]byte, error) {
	c, _ := parseCommand(in.Next)
	ctx, cancel := in.Request(ctx)
	defer cancel()
	cmd := exec.CommandContext(ctx, c.podman[0], append(c.podman[1:], args...)...)
	cmd.Env = append(os.Environ(), in.Next.Env...)
	out, err := cmd.Output()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		err = fmt.Errorf("podman %s: %w: %.300s%.300s", args[0], cmp.Or(ctx.Err(), err), out, exit.Stderr) // a health check may hold a password
	}
	return out, err
}

// inspect returns the unit's container.
func inspect(ctx context.Context, in *driver.Instance) (name string, c container, err error) {
	line, _ := parseCommand(in.Next)
	id, _ := os.ReadFile(line.run.Flag("--cidfile"))
	name = in.Setting("CONTAINER", driver.Found{Value: strings.TrimSpace(string(id)), Origin: "--cidfile of " + in.Unit},
		driver.Found{Value: line.run.Flag("--name"), Origin: "--name of " + in.Unit})
	if name == "" {
		return "", c, fmt.Errorf("the unit names no container with --name or --cidfile: start it, or set CONTAINER in %s", in.EnvFile())
	}
	var all []container
	out, err := podman(ctx, in, "inspect", "--type=container", "--", name)
	if err == nil && (json.Unmarshal(out, &all) != nil || len(all) != 1) {
		err = errors.New("podman container inspect prints no container")
	}
	if err != nil {
		return "", c, in.Using(err, "CONTAINER")
	}
	return name, all[0], nil
}

func probe(ctx context.Context, in *driver.Instance) (state driver.State, err error) {
	name, c, err := inspect(ctx, in)
	if err != nil {
		return state, err
	}
	if c.State.Status != "running" {
		return state, fmt.Errorf("the container is %s", c.State.Status)
	}
	state.Version = cmp.Or(strings.TrimPrefix(c.Config.Labels["org.opencontainers.image.version"], "v"), fmt.Sprintf("image %.12s", c.Image))
	if archive := archiveOf(in.Launch); archive != "" {
		if has, err := holds(archive, c.Image, c.Image+".json"); !has {
			return state, cmp.Or(err, fmt.Errorf("the container runs the image %.12s, which is not the one in %s: restart it", c.Image, archive))
		}
	}
	return state, healthy(ctx, in, name, c)
}

func healthy(ctx context.Context, in *driver.Instance, name string, c container) error {
	test := c.Config.Healthcheck.Test
	switch {
	case in.Setting("URL") != "":
		return in.Using(in.GetOK(ctx, in.Setting("URL")), "URL")
	case len(test) == 0 || test[0] == "NONE":
		return fmt.Errorf("the container has no health check: add --health-cmd to its unit, or set URL in %s to a page of this host's instance", in.EnvFile())
	case test[0] == "CMD":
		test = test[1:]
	case test[0] == "CMD-SHELL":
		test = []string{"/bin/sh", "-c", strings.Join(test[1:], " ")}
	}
	// podman's own record may be an interval old. `podman healthcheck run` would use up the container's retries, and
	// so set off its --health-on-failure.
	if _, err := podman(ctx, in, append([]string{"exec", "--", name}, test...)...); err != nil {
		return fmt.Errorf("the health check of %s fails: %w", name, err)
	}
	return nil
}

// holds reports whether an archive has a file with one of these names, in any directory.
func holds(archive string, names ...string) (bool, error) {
	f, err := os.Open(archive)
	if err != nil {
		return false, err
	}
	defer f.Close()
	for r := tar.NewReader(f); ; {
		switch h, err := r.Next(); {
		case err == io.EOF:
			return false, nil
		case err != nil:
			return false, fmt.Errorf("read %s: %w: write it with `podman save`, uncompressed", archive, err)
		case slices.Contains(names, path.Base(h.Name)):
			return true, nil
		}
	}
}

// check returns an error unless the new file is an image in the format that the unit names.
func check(_ context.Context, in *driver.Instance) error {
	archive := archiveOf(in.Launch)
	if archive == "" {
		return nil // a registered service may run any image
	}
	format, index := "docker-archive", "manifest.json"
	if slices.ContainsFunc(in.Next.Args, func(arg string) bool { return strings.HasPrefix(arg, "oci-archive:") }) {
		format, index = "oci-archive", "index.json"
	}
	has, err := holds(in.NewFile(archive), index)
	if err == nil && !has {
		err = fmt.Errorf("the new %s is not an image: write it with `podman save --format %s`", archive, format)
	}
	return err
}
