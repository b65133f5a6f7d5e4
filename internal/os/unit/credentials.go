package unit

import (
	"bytes"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// CredentialsParent holds a directory for the credentials of each running unit. A stop removes that directory.
const CredentialsParent = "/run/credentials"

// Credentials are the credential settings of a unit.
type Credentials struct {
	Dir     string       // what %d and $CREDENTIALS_DIRECTORY name
	Sources []Credential // if several have one ID, the first that exists counts
}

// Credential is one source of a credential.
type Credential struct {
	ID        string // with Import, a pattern
	Path      string // absolute, or a name in the stores; "" if the unit has the Data
	Data      []byte
	Encrypted bool
	Import    bool
	Optional  bool // it may be missing
}

// The directories in which systemd looks for a credential without an absolute path.
var (
	plainStores = []string{CredentialsParent + "/@system",
		"/etc/credstore", "/run/credstore", "/usr/local/lib/credstore", "/usr/lib/credstore"}
	encryptedStores = []string{CredentialsParent + "/@encrypted",
		"/etc/credstore.encrypted", "/run/credstore.encrypted",
		"/usr/local/lib/credstore.encrypted", "/usr/lib/credstore.encrypted"}
)

func (p properties) credentials() Credentials {
	var set []Credential
	hasDefault := map[string]bool{}
	for _, key := range []string{"SetCredential", "SetCredentialEncrypted"} {
		for _, row := range p.rows(key) {
			c := Credential{ID: field[string](row, 0), Data: field[[]byte](row, 1)}
			if key == "SetCredentialEncrypted" {
				c.Encrypted = true
				c.Data = base64.StdEncoding.AppendEncode(nil, c.Data) // the form of an encrypted file
			}
			hasDefault[c.ID] = true
			set = append(set, c)
		}
	}
	all := Credentials{Dir: CredentialsParent + "/" + p.name()}
	for _, key := range []string{"LoadCredential", "LoadCredentialEncrypted"} {
		for _, row := range p.rows(key) {
			c := Credential{ID: field[string](row, 0), Path: field[string](row, 1), Encrypted: key != "LoadCredential"}
			c.Optional = hasDefault[c.ID] || !filepath.IsAbs(c.Path)
			all.Sources = append(all.Sources, c)
		}
	}
	for _, pattern := range get[[]string](p, "ImportCredential") {
		all.Sources = append(all.Sources, Credential{ID: pattern, Import: true},
			Credential{ID: pattern, Import: true, Encrypted: true})
	}
	all.Sources = append(all.Sources, set...)
	return all
}

// Read returns the credentials by ID, as the unit's next start would get them. It reads their sources, so it also
// works while the unit is stopped. With an error it returns those of the other sources.
func (all Credentials) Read(ctx context.Context) (map[string][]byte, error) {
	values := map[string][]byte{}
	var failures []error
	for _, c := range all.Sources {
		if err := c.addTo(ctx, values); err != nil {
			failures = append(failures, fmt.Errorf("read the credential %s: %w", c.ID, err))
		}
	}
	return values, errors.Join(failures...)
}

// Plain returns the credentials of the running unit, and those of its sources that need no decryption.
func (all Credentials) Plain(ctx context.Context) (values [][]byte) {
	sources := []Credential{{ID: "running", Path: all.Dir}}
	for _, c := range all.Sources {
		if !c.Encrypted {
			sources = append(sources, c)
		}
	}
	for _, c := range sources {
		found := map[string][]byte{}
		_ = c.addTo(ctx, found) // a source that this process cannot read is closed to its commands too
		for _, value := range found {
			values = append(values, value)
		}
	}
	return values
}

// addTo adds the credentials of one source, unless an earlier source has given their IDs.
func (c Credential) addTo(ctx context.Context, values map[string][]byte) error {
	found := map[string][]byte{c.ID: c.Data}
	if c.Path != "" || c.Import {
		var err error
		if found, err = c.load(); err != nil {
			return err
		}
	}
	for id, value := range found {
		if _, has := values[id]; has {
			continue
		}
		if c.Encrypted {
			var err error
			if value, err = decrypt(ctx, id, value); err != nil {
				return err
			}
		}
		values[id] = value
	}
	return nil
}

// load reads the files of a source by their IDs.
func (c Credential) load() (map[string][]byte, error) {
	found := map[string][]byte{}
	for _, path := range c.candidates() {
		id := c.ID
		if c.Import {
			id = filepath.Base(path)
		}
		if _, has := found[id]; has {
			continue
		}
		err := readCredential(found, id, path)
		if errors.Is(err, fs.ErrNotExist) && c.Optional {
			continue
		}
		if err != nil {
			return nil, err
		}
	}
	return found, nil
}

// candidates returns the paths of a source, in the order of their precedence.
func (c Credential) candidates() (paths []string) {
	if filepath.IsAbs(c.Path) {
		return []string{c.Path}
	}
	stores := plainStores
	if c.Encrypted {
		stores = encryptedStores
	}
	for _, store := range stores {
		if !c.Import {
			paths = append(paths, store+"/"+c.Path)
			continue
		}
		matches, _ := filepath.Glob(store + "/" + c.ID) // systemd has accepted the pattern
		paths = append(paths, matches...)
	}
	return paths
}

// readCredential reads a file, or each file below a directory as ID_NAME.
func readCredential(found map[string][]byte, id, path string) error {
	info, err := os.Stat(path)
	if err != nil {
		return err
	}
	if info.Mode().IsRegular() {
		found[id], err = os.ReadFile(path)
		return err
	}
	if !info.IsDir() {
		return fmt.Errorf("%s is not a file, and a socket gives its credentials only to systemd", path)
	}
	entries, err := os.ReadDir(path)
	if err != nil {
		return err
	}
	for _, e := range entries {
		if e.Type()&fs.ModeSymlink != 0 { // systemd follows no link below the directory
			continue
		}
		if err := readCredential(found, id+"_"+e.Name(), path+"/"+e.Name()); err != nil {
			return err
		}
	}
	return nil
}

func decrypt(ctx context.Context, id string, encrypted []byte) ([]byte, error) {
	var complaint strings.Builder
	cmd := exec.CommandContext(ctx, "systemd-creds", "decrypt", "--name="+id, "-", "-")
	cmd.Stdin = bytes.NewReader(encrypted)
	cmd.Stderr = &complaint
	plain, err := cmd.Output()
	if err != nil {
		line := strings.Join(strings.Fields(complaint.String()), " ")
		return nil, fmt.Errorf("systemd-creds decrypt: %w: %s", err, line)
	}
	return plain, nil
}
