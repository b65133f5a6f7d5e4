package main

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"

	"github.com/theseusd/theseus/e2e/lab"
)

// The old build without and with crash points, and the new one. That one always has them, because each further set
// of tags takes a minute to compile.
var (
	v100     = lab.Build{Version: "1.0.0"}
	crash100 = lab.Build{Version: "1.0.0", Tags: "fault"}
	v110     = lab.Build{Version: "1.1.0", Tags: "fault,era"}
)

// artifacts builds and caches binaries and packages for the runs.
type artifacts struct {
	builder *lab.Builder
	faults  []string // kinds of FAULT, as the Makefile lists them
	points  []string // names of crash points that an upgrade passes

	mu        sync.Mutex // held while a corrupt package is built
	corrupted map[string]string
}

func newArtifacts(dir string) (*artifacts, error) {
	builder, err := lab.NewBuilder(dir)
	if err != nil {
		return nil, err
	}
	a := &artifacts{builder: builder, corrupted: map[string]string{}}
	if a.faults, err = faults(builder.Root()); err != nil {
		return nil, err
	}
	a.points, err = a.crashPoints()
	return a, err
}

// faults reads the list of FAULT values from the Makefile.
func faults(root string) ([]string, error) {
	raw, err := os.ReadFile(filepath.Join(root, "Makefile"))
	if err != nil {
		return nil, err
	}
	for line := range strings.Lines(string(raw)) {
		if name, kinds, ok := strings.Cut(line, ":="); ok && strings.TrimSpace(name) == "faults" {
			return strings.Fields(kinds), nil
		}
	}
	return nil, fmt.Errorf("the Makefile in %s lists no faults", root)
}

// crashPoints returns the crash points of an upgrade, without those of snapshot installation.
func (a *artifacts) crashPoints() (names []string, err error) {
	dir, err := a.builder.Binaries(context.Background(), crash100)
	if err != nil {
		return nil, err
	}
	out, err := exec.Command(filepath.Join(dir, "theseusd"), "crash-points").Output()
	for _, name := range strings.Fields(string(out)) {
		if !strings.HasPrefix(name, "install-") {
			names = append(names, name)
		}
	}
	if err == nil && len(names) == 0 {
		err = fmt.Errorf("there are no crash points")
	}
	return names, err
}

// key returns the release key, which the members trust.
func (a *artifacts) key(ctx context.Context) (string, error) {
	cli, err := a.cli(ctx)
	if err != nil {
		return "", err
	}
	return a.builder.Key(ctx, cli, "release")
}

func (a *artifacts) cli(ctx context.Context) (string, error) {
	dir, err := a.builder.Binaries(ctx, v100)
	return filepath.Join(dir, "theseus"), err
}

// image returns the digest of b's theseusd.
func (a *artifacts) image(ctx context.Context, b lab.Build) (string, error) {
	dir, err := a.builder.Binaries(ctx, b)
	if err != nil {
		return "", err
	}
	return lab.FileImage(filepath.Join(dir, "theseusd"))
}

// archive returns a signed package of b.
func (a *artifacts) archive(ctx context.Context, b lab.Build) (string, error) {
	dir, err := a.builder.Binaries(ctx, b)
	if err != nil {
		return "", err
	}
	return a.pack(ctx, dir, b.Version)
}

// tools returns the CLI and the key for building packages.
func (a *artifacts) tools(ctx context.Context) (cli, key string, err error) {
	if cli, err = a.cli(ctx); err == nil {
		key, err = a.key(ctx)
	}
	return cli, key, err
}

// moving returns a signed package of b with a migration.
func (a *artifacts) moving(ctx context.Context, b lab.Build, name string) (string, error) {
	cli, key, err := a.tools(ctx)
	if err != nil {
		return "", err
	}
	return a.builder.Migrating(ctx, cli, b, key, name)
}

func (a *artifacts) pack(ctx context.Context, dir, version string) (string, error) {
	cli, key, err := a.tools(ctx)
	if err != nil {
		return "", err
	}
	return a.builder.Package(ctx, cli, version, dir, key)
}

// corruption is a way to damage a binary so that it cannot run.
type corruption string

const (
	badEntryPoint corruption = "an invalid entry point"
	garbage       corruption = "garbage"
	truncated     corruption = "truncation to half its size"
)

func corruptions() []corruption { return []corruption{badEntryPoint, garbage, truncated} }

// of corrupts a good binary. It keeps the version stamp, which packing requires.
func (s corruption) of(raw []byte) []byte {
	raw = s.bytes(raw)
	if stamp := []byte("theseus-version:theseusd=" + v110.Version + ";"); !bytes.Contains(raw, stamp) {
		raw = append(raw, stamp...)
	}
	return raw
}

func (s corruption) bytes(raw []byte) []byte {
	switch s {
	case badEntryPoint: // the header stays valid, so it is packed and staged
		binary.LittleEndian.PutUint64(raw[24:], 0)
	case garbage:
		for i := range raw {
			raw[i] = byte(i*7 + i>>8)
		}
	case truncated:
		raw = raw[:len(raw)/2]
	}
	return raw
}

// corruptArchive returns a signed package of 1.1.0 with a corrupt theseusd.
func (a *artifacts) corruptArchive(ctx context.Context, s corruption) (string, error) {
	from, err := a.builder.Binaries(ctx, v110)
	if err != nil {
		return "", err
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if file, made := a.corrupted[string(s)]; made {
		return file, nil
	}
	dir := filepath.Join(a.builder.Dir, "spoiled", strings.ReplaceAll(string(s), " ", "-"))
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return "", err
	}
	for _, name := range []string{"theseusd", "theseus"} {
		raw, err := os.ReadFile(filepath.Join(from, name))
		if err != nil {
			return "", err
		}
		if name == "theseusd" {
			raw = s.of(raw)
		}
		if err := os.WriteFile(filepath.Join(dir, name), raw, 0o755); err != nil {
			return "", err
		}
	}
	file, err := a.pack(ctx, dir, v110.Version)
	if err == nil {
		a.corrupted[string(s)] = file
	}
	return file, err
}
