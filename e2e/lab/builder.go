package lab

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
)

// Builder creates and caches builds, signing keys and packages below one directory. It is safe for concurrent
// use.
type Builder struct {
	Dir  string
	root string // of the source tree

	mu       sync.Mutex // guards products
	products map[string]*product
}

// product is one cached build product.
type product struct {
	mu   sync.Mutex // held while it is built
	made bool
}

// Build holds the arguments of `make build`.
type Build struct {
	Version string
	Fault   string // empty: none
	Tags    string // further build tags
	Commit  string // empty: the working tree
}

// NewBuilder returns a Builder that writes below dir and uses the source tree around the working directory.
func NewBuilder(dir string) (*Builder, error) {
	root, err := sourceTree()
	if err != nil {
		return nil, err
	}
	dir, err = filepath.Abs(dir)
	return &Builder{Dir: dir, root: root, products: map[string]*product{}}, err
}

func sourceTree() (string, error) {
	dir, err := os.Getwd()
	if err != nil {
		return "", err
	}
	for ; ; dir = filepath.Dir(dir) {
		if _, err := os.Stat(filepath.Join(dir, "go.mod")); err == nil {
			return dir, nil
		}
		if dir == filepath.Dir(dir) {
			return "", errors.New("find the source tree: no go.mod here or above")
		}
	}
}

// Root returns the root of the source tree.
func (b *Builder) Root() string { return b.root }

// Once returns the path of the named product, and calls make to create it if it does not exist yet.
func (b *Builder) Once(name string, make func(path string) error) (string, error) {
	path, it := filepath.Join(b.Dir, name), b.product(name)
	it.mu.Lock() // a lock per product, so that other builds do not wait
	defer it.mu.Unlock()
	if it.made {
		return path, nil
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return "", err
	}
	if err := make(path); err != nil {
		return "", fmt.Errorf("make %s: %w", name, err)
	}
	it.made = true
	return path, nil
}

func (b *Builder) product(name string) *product {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.products[name] == nil {
		b.products[name] = &product{}
	}
	return b.products[name]
}

// Binaries returns a directory with the theseusd and theseus of build.
func (b *Builder) Binaries(ctx context.Context, build Build) (dir string, err error) {
	name := strings.Join(strings.Fields(build.Version+" "+build.Fault+" "+strings.ReplaceAll(build.Tags, ",", " ")+" "+build.Commit), "-")
	source, err := b.source(ctx, build.Commit)
	if err != nil {
		return "", err
	}
	return b.Once("bin/"+name, func(path string) error {
		makefile, err := os.ReadFile(filepath.Join(source, "Makefile"))
		if err != nil {
			return err
		}
		if !strings.Contains(string(makefile), "main.versionStamp") {
			// Run make for each build, because the programs of this commit have no version stamp to rewrite.
			_, err := Output(ctx, source, nil, "make", "--no-print-directory", "build", "VERSION="+build.Version, "BIN="+path)
			return err
		}
		linked, err := b.linked(ctx, source, build)
		if err != nil {
			return err
		}
		if err := os.Mkdir(path, 0o755); err != nil {
			return err
		}
		for _, name := range []string{"theseusd", "theseus"} {
			if err := restamp(filepath.Join(linked, name), filepath.Join(path, name), build); err != nil {
				return err
			}
		}
		return nil
	})
}

// linked returns a directory with the programs of build, with placeholders for version and fault. Linking
// takes seconds, and its results differ only in these two strings and the build ID.
func (b *Builder) linked(ctx context.Context, source string, build Build) (dir string, err error) {
	version := versionPlaceholder(build.Version)
	if build.stampsFault() {
		build.Fault = faultPlaceholder
	}
	name := strings.Join([]string{"linked/" + version, build.Fault, strings.ReplaceAll(build.Tags, ",", "-"), build.Commit}, "_")
	return b.Once(name, func(path string) error {
		_, err := Output(ctx, source, nil, "make", "--no-print-directory", "build",
			"VERSION="+version, "BIN="+path, "FAULT="+build.Fault, "TAGS="+build.Tags)
		return err
	})
}

// source returns a directory with the source of commit, or the working tree if commit is empty.
func (b *Builder) source(ctx context.Context, commit string) (string, error) {
	if commit == "" {
		return b.root, nil
	}
	return b.Once("source/"+commit, func(path string) error {
		if err := os.Mkdir(path, 0o755); err != nil {
			return err
		}
		tar := path + ".tar"
		defer os.Remove(tar)
		if _, err := Output(ctx, b.root, nil, "git", "archive", "-o", tar, commit); err != nil {
			return fmt.Errorf("this test builds commit %s, which the clone does not have: run `git fetch --unshallow`: %w", commit, err)
		}
		_, err := Output(ctx, path, nil, "tar", "-xf", tar)
		return err
	})
}

// Key returns the path of the named signing key, generated with the theseus binary cli. The public key has
// the suffix .pub.
func (b *Builder) Key(ctx context.Context, cli, name string) (path string, err error) {
	return b.Once("keys/"+name, func(path string) error {
		_, err := Output(ctx, "", nil, cli, "package", "keygen", "--key", path)
		return err
	})
}

// Package returns the path of an archive of version made of the binaries in bin;
// an empty key leaves it unsigned.
func (b *Builder) Package(ctx context.Context, cli, version, bin, key string) (path string, err error) {
	signer := "nobody"
	if key != "" {
		signer = filepath.Base(key)
	}
	name := fmt.Sprintf("packages/%s-of-%s-by-%s.zip", version, filepath.Base(bin), signer)
	return b.Once(name, func(path string) error {
		args := []string{"package", "build", "--version", version, "--bin", Platform() + "=" + bin, "-o", path}
		if key != "" {
			args = append(args, "--key", key)
		}
		_, err := Output(ctx, "", nil, cli, args...)
		return err
	})
}

// Output runs a program to its end and returns what it wrote to stdout. The
// error holds what it wrote to stderr.
func Output(ctx context.Context, dir string, env []string, name string, args ...string) (string, error) {
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.Dir, cmd.Env = dir, env
	var stdout, stderr bytes.Buffer
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	if err := cmd.Run(); err != nil {
		return stdout.String(), &CommandError{Command: cmd.String(), Err: err, Stderr: stderr.String()}
	}
	return stdout.String(), nil
}

// CommandError describes a failed command.
type CommandError struct {
	Command string
	Err     error // an *exec.ExitError when it ran
	Stderr  string
}

func (e *CommandError) Error() string {
	return fmt.Sprintf("%s: %v: %s", e.Command, e.Err, strings.TrimSpace(e.Stderr))
}

func (e *CommandError) Unwrap() error { return e.Err }
