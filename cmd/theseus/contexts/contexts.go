// Package contexts reads and writes the file in which the CLI stores its logins: for each cluster,
// the members' endpoints, the CA certificate and a token.
package contexts

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/theseusd/theseus/internal/durable"
	"github.com/theseusd/theseus/internal/textfile"
	"github.com/theseusd/theseus/model"
)

// Context is one cluster.
type Context struct {
	Name      string   `json:"name"`
	Cluster   string   `json:"cluster,omitempty"` // its id
	Endpoints []string `json:"endpoints"`         // of its members, the one that was named first
	CA        string   `json:"ca,omitempty"`      // PEM; "": the CAs of this machine know it
	User      string   `json:"user"`
	Token     string   `json:"token"`
	Expires   string   `json:"expires"` // when the token does, RFC 3339
}

// Book is all of them.
type Book struct {
	Current  string    `json:"current,omitempty"` // the name of one
	Contexts []Context `json:"contexts"`
}

// Path is where the file is for the user of this environment, or "".
func Path(env func(string) string) string {
	dir := env("XDG_CONFIG_HOME")
	if dir == "" && env("HOME") != "" {
		dir = filepath.Join(env("HOME"), ".config")
	}
	if dir == "" {
		return ""
	}
	return filepath.Join(dir, "theseus", "contexts.json")
}

// Read reads the file; there may be none yet. One that others can read is refused: it has logins.
func Read(path string) (b Book, err error) {
	if path == "" {
		return b, nil
	}
	info, err := os.Stat(path)
	if errors.Is(err, fs.ErrNotExist) {
		return b, nil
	}
	if err != nil {
		return b, fmt.Errorf("read the contexts: %w", err)
	}
	if info.Mode().Perm()&0o077 != 0 {
		return b, model.Problemf(model.Refused, "%s has logins, and others can read it: run `chmod 600 %s`", path, path)
	}
	raw, err := textfile.ReadFile(path, 4*textfile.Limit)
	if err == nil {
		err = json.Unmarshal(raw, &b)
	}
	if err != nil {
		return b, fmt.Errorf("read the contexts in %s: %w", path, err)
	}
	return b, nil
}

// Change has do change what the file has, which nobody else writes in the meantime. Only its owner
// can read the file.
func Change(path string, do func(*Book) error) error {
	if path == "" {
		return errors.New("write the contexts: neither HOME nor XDG_CONFIG_HOME is set")
	}
	release, err := lock(path)
	if err != nil {
		return fmt.Errorf("write the contexts: %w", err)
	}
	defer release()
	b, err := Read(path)
	if err == nil {
		err = do(&b)
	}
	if err != nil {
		return err
	}
	return write(path, b)
}

func write(path string, b Book) error {
	raw, err := json.MarshalIndent(b, "", "  ")
	if err == nil {
		err = durable.WriteBytes(path, 0o600, append(raw, '\n'))
	}
	if err != nil {
		return fmt.Errorf("write the contexts: %w", err)
	}
	return nil
}

// Named is one by name, or a NotFound problem that names the others.
func (b *Book) Named(name string) (*Context, error) {
	if i := b.index(name); i >= 0 {
		return &b.Contexts[i], nil
	}
	names := []string{}
	for _, c := range b.Contexts {
		names = append(names, c.Name)
	}
	return nil, model.Problemf(model.NotFound, "there is no context %q; there are %q: `theseus login` makes one", name, names)
}

func (b *Book) index(name string) int {
	return slices.IndexFunc(b.Contexts, func(c Context) bool { return c.Name == name })
}

// Of is the one that has an endpoint, or nil.
func (b *Book) Of(endpoint string) *Context {
	for i, c := range b.Contexts {
		if slices.Contains(c.Endpoints, endpoint) {
			return &b.Contexts[i]
		}
	}
	return nil
}

// Same reports whether two contexts are of one cluster: it has one id for life unless a backup is
// restored into it, and several CAs one after the other. Addresses tell nothing.
func (c *Context) Same(other Context) bool {
	if c.Cluster != "" && c.Cluster == other.Cluster {
		return true
	}
	for _, one := range strings.SplitAfter(c.CA, pemEnd) {
		if one = strings.TrimSpace(one); one != "" && strings.Contains(other.CA, one) {
			return true
		}
	}
	return false
}

const pemEnd = "-----END CERTIFICATE-----"

// Meet has c know these members, beside the endpoint that was named, and no others. It reports whether
// that is news.
func (c *Context) Meet(peers []model.Peer) (news bool) {
	known := slices.Clone(c.Endpoints[:min(1, len(c.Endpoints))])
	for _, p := range peers {
		if p.ApiUrl != "" && !slices.Contains(known, p.ApiUrl) {
			known = append(known, p.ApiUrl)
		}
	}
	was := c.Endpoints
	c.Endpoints = known
	return !slices.Equal(was, known)
}

// Put adds a context, or replaces the one of its name, and makes it the current one.
func (b *Book) Put(c Context) {
	if i := b.index(c.Name); i >= 0 {
		b.Contexts[i] = c
	} else {
		b.Contexts = append(b.Contexts, c)
	}
	b.Current = c.Name
}

// Delete forgets one.
func (b *Book) Delete(name string) {
	b.Contexts = slices.DeleteFunc(b.Contexts, func(c Context) bool { return c.Name == name })
	if b.Current == name {
		b.Current = ""
	}
}
