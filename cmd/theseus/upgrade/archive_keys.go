package upgrade

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/internal/text/textfile"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/staging"
)

// SignaturesOf returns the name of a file's signature file.
func SignaturesOf(file string) string { return file + ".minisig" }

func keysCommand(a *cli.App) *cobra.Command {
	return cli.Group("keys", "Create and sign lists of trusted signing keys", makeKeysCommand(a), signKeysCommand(a))
}

// listFlags describe the changes to the previous key list.
type listFlags struct {
	after         string
	trust         []string
	drop, revoked []string
	threshold     int
}

func makeKeysCommand(a *cli.App) *cobra.Command {
	var flags listFlags
	c := cli.Leaf("make FILE", "Create the first or the next list of trusted keys", 1, 1, func(c *cobra.Command, args []string) error {
		l, err := flags.list(c)
		if err != nil {
			return err
		}
		text, err := l.Text()
		if err != nil {
			return err
		}
		err = create(args[0], text)
		return a.Tell(err, "wrote %s, list %d of trusted keys: sign it with `theseus package keys sign`", args[0], l.Number)
	})
	c.Long = c.Short + `.

With --after the new list starts from the current one, and the other flags change it.
It needs as many signatures as the current list requires. The first list must be signed
by one of the members' --trusted-key keys. Then install it: theseus system keys install.`
	f := c.Flags()
	f.StringVar(&flags.after, "after", "", "file with the current list")
	f.StringArrayVar(&flags.trust, "trust", nil, "NAME=KEY: a public key, or a file with one, that may sign (repeatable)")
	f.StringArrayVar(&flags.drop, "drop", nil, "name of a key to remove; it may be added again (repeatable)")
	f.StringArrayVar(&flags.revoked, "revoke", nil, "name of a key to revoke permanently (repeatable)")
	f.IntVar(&flags.threshold, "threshold", 0, "signatures required for a package and for the next list (default: as before, or 1)")
	return c
}

// create writes a file that must not exist yet.
func create(path, text string) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
	if err != nil {
		return err
	}
	_, err = f.WriteString(text)
	return errors.Join(err, f.Close())
}

// list builds the key list from the flags.
func (f *listFlags) list(c *cobra.Command) (l staging.KeyList, err error) {
	l = staging.KeyList{Number: 1, Threshold: 1}
	if f.after != "" {
		text, err := textfile.ReadSignedJSON(f.after)
		if err != nil {
			return l, err
		}
		if l, err = staging.KeyListAfter(string(text)); err != nil {
			return l, fmt.Errorf("%s: %w", f.after, err)
		}
	}
	for _, name := range slices.Concat(f.drop, f.revoked) {
		i := slices.IndexFunc(l.Keys, func(k model.TrustedKey) bool { return k.Name == name })
		if i < 0 {
			return l, cli.Usage(c, fmt.Errorf("the list has no key %q", name))
		}
		if slices.Contains(f.revoked, name) {
			l.Revoked = append(l.Revoked, l.Keys[i])
		}
		l.Keys = slices.Delete(l.Keys, i, i+1)
	}
	for _, given := range f.trust {
		k, err := trusted(c, given)
		if err != nil {
			return l, err
		}
		l.Keys = append(l.Keys, k)
	}
	if f.threshold != 0 {
		l.Threshold = f.threshold
	}
	return l, nil
}

// trusted parses a --trust value of the form NAME=KEY.
func trusted(c *cobra.Command, given string) (k model.TrustedKey, err error) {
	name, key, split := strings.Cut(given, "=")
	if !split || name == "" || key == "" {
		return k, cli.Usage(c, fmt.Errorf("--trust %q: expected NAME=KEY", given))
	}
	t, err := staging.LoadTrust([]string{key}, false)
	if err != nil {
		return k, err
	}
	if all := t.Keys(); len(all) == 1 {
		return model.TrustedKey{Name: name, Key: all[0]}, nil
	}
	return k, fmt.Errorf("read trusted key: %s contains more than one key: give each key its own name", key)
}

func signKeysCommand(a *cli.App) *cobra.Command {
	var key keyFlags
	c := cli.Leaf("sign FILE --key KEY", "Add a signature to a list of trusted keys", 1, 1, func(c *cobra.Command, args []string) error {
		k, err := key.load()
		if err != nil {
			return err
		}
		if k == nil {
			return cli.Usage(c, errors.New("--key KEY is missing"))
		}
		err = signKeys(args[0], *k)
		return a.Tell(err, "signed %s with key %s: the signature is in %s", args[0], k.ID(), SignaturesOf(args[0]))
	})
	key.define(c.Flags(), "file with the private key")
	return c
}

func signKeys(file string, key staging.Key) error {
	text, err := textfile.ReadSignedJSON(file)
	if err != nil {
		return err
	}
	if _, err := staging.ParseKeyList(string(text)); err != nil {
		return err
	}
	there, err := textfile.ReadVerbatim(SignaturesOf(file), textfile.Limit)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	all, err := key.AddSignature(textfile.Normalize(there), text, "theseus trusted keys")
	if err != nil {
		return fmt.Errorf("%s %w", SignaturesOf(file), err)
	}
	return os.WriteFile(SignaturesOf(file), all, 0o644)
}
