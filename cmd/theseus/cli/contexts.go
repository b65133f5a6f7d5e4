package cli

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/theseusd/theseus/internal/os/durable"
	"github.com/theseusd/theseus/internal/text/shellword"
	"github.com/theseusd/theseus/internal/text/textfile"
	"github.com/theseusd/theseus/model"
)

// The code in contexts*.go reads and writes the file in which the CLI stores its logins: for each cluster,
// the members' endpoints, the CA certificate and a token.

// Login is the saved login for one cluster.
type Login struct {
	Name      string   `json:"name"`
	Cluster   string   `json:"cluster,omitempty"` // its id
	Endpoints []string `json:"endpoints"`         // the members' URLs; the one used to log in comes first
	CA        string   `json:"ca,omitempty"`      // PEM; "" means the system's CAs
	User      string   `json:"user"`
	Token     string   `json:"token"`
	Expires   string   `json:"expires"` // expiry of the token, RFC 3339
}

// Contexts is the content of the contexts file.
type Contexts struct {
	Current  string  `json:"current,omitempty"` // name of the current context
	Contexts []Login `json:"contexts"`
}

// ContextsPath returns the location of the user's contexts file, or "".
func ContextsPath(env func(string) string) string {
	dir := env("XDG_CONFIG_HOME")
	if dir == "" && env("HOME") != "" {
		dir = filepath.Join(env("HOME"), ".config")
	}
	if dir == "" {
		return ""
	}
	return filepath.Join(dir, "theseus", "contexts.json")
}

// ReadContexts reads the file, which may be missing. It refuses a file that other users can read, because it holds
// tokens.
func ReadContexts(path string) (b Contexts, err error) {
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
		return b, model.Problemf(model.Refused, "%s contains logins and is readable by other users: run `chmod 600 %s`",
			path, shellword.Quote(path))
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

// ChangeContexts applies do to the file under a lock. Only the owner can read the result.
func ChangeContexts(path string, do func(*Contexts) error) error {
	if path == "" {
		return errors.New("write the contexts: neither HOME nor XDG_CONFIG_HOME is set")
	}
	release, err := lock(path)
	if err != nil {
		return fmt.Errorf("write the contexts: %w", err)
	}
	defer release()
	b, err := ReadContexts(path)
	if err == nil {
		err = do(&b)
	}
	if err != nil {
		return err
	}
	return write(path, b)
}

func write(path string, b Contexts) error {
	raw, err := json.MarshalIndent(b, "", "  ")
	if err == nil {
		err = durable.WriteBytes(path, 0o600, append(raw, '\n'))
	}
	if err != nil {
		return fmt.Errorf("write the contexts: %w", err)
	}
	return nil
}

// Named returns the context with this name, or a NotFound problem that lists the others.
func (b *Contexts) Named(name string) (*Login, error) {
	if i := b.index(name); i >= 0 {
		return &b.Contexts[i], nil
	}
	names := []string{}
	for _, c := range b.Contexts {
		names = append(names, c.Name)
	}
	return nil, model.Problemf(model.NotFound, "there is no context %q; the contexts are %q: `theseus login` creates one", name, names)
}

func (b *Contexts) index(name string) int {
	return slices.IndexFunc(b.Contexts, func(c Login) bool { return c.Name == name })
}

// Of returns the context that has this endpoint, or nil.
func (b *Contexts) Of(endpoint string) *Login {
	for i, c := range b.Contexts {
		if slices.Contains(c.Endpoints, endpoint) {
			return &b.Contexts[i]
		}
	}
	return nil
}

// Same reports whether two contexts refer to the same cluster, by ID or CA: a restore changes the ID, and a
// rotation changes the CA. Addresses are not compared.
func (c *Login) Same(other Login) bool {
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

// Meet replaces c's endpoints, except the first, with those of peers. It reports whether they changed.
func (c *Login) Meet(peers []model.Peer) (news bool) {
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
func (b *Contexts) Put(c Login) {
	if i := b.index(c.Name); i >= 0 {
		b.Contexts[i] = c
	} else {
		b.Contexts = append(b.Contexts, c)
	}
	b.Current = c.Name
}

// Delete removes a context.
func (b *Contexts) Delete(name string) {
	b.Contexts = slices.DeleteFunc(b.Contexts, func(c Login) bool { return c.Name == name })
	if b.Current == name {
		b.Current = ""
	}
}
