package setup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"go.yaml.in/yaml/v3"

	"github.com/theseusd/theseus"
	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/tree"
	"github.com/theseusd/theseus/internal/os/durable"
	"github.com/theseusd/theseus/internal/text/textfile"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/staging"
)

// ConfigFile is the daemon's configuration.
const ConfigFile = "/etc/theseus/config.yaml"

// Settings are those that setup can write.
type Settings struct {
	Name        string   `yaml:"name,omitempty"`
	Advertise   string   `yaml:"advertise,omitempty"`
	Listen      string   `yaml:"listen,omitempty"`
	TrustedKeys []string `yaml:"trusted-key,omitempty"` // the public keys themselves, not the names of key files
}

// Config is the configuration file, with the settings that are to be added.
type Config struct {
	Settings // those in the file, plus the additions
	dataDir  string
	path     string
	text     []byte
	added    Settings

	limitsVoters bool     // the file sets max-voters
	keyFiles     []string // the file's entries of trusted-key
}

// ReadConfig reads a configuration file. If the file does not exist, it uses the sample configuration.
func ReadConfig(path string) (*Config, error) {
	text, err := textfile.ReadFile(path, textfile.Limit)
	if errors.Is(err, fs.ErrNotExist) {
		text, err = theseus.HostFiles.ReadFile("docs/config.yaml")
	}
	if err != nil {
		return nil, err
	}
	var file struct {
		Name, Advertise, Listen string
		DataDir                 string  `yaml:"data-dir"`
		Keys                    KeyList `yaml:"trusted-key"`
		MaxVoters               *string `yaml:"max-voters"`
	}
	if yaml.Unmarshal(text, &file) != nil { // drop the parser's error, which may quote a secret
		return nil, fmt.Errorf("%s cannot be read: see `theseusd check-config`", path)
	}
	trust, err := staging.LoadTrust(file.Keys, false)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return &Config{Settings: Settings{file.Name, file.Advertise, file.Listen, trust.Keys()}, path: path, text: text,
		dataDir: cmp.Or(file.DataDir, "/var/lib/theseus"), limitsVoters: file.MaxVoters != nil, keyFiles: file.Keys}, nil
}

// Add adds the settings that the file lacks. It returns an error if the file sets one to a different value.
func (c *Config) Add(s Settings) error {
	differs := func(name, has string) error {
		return model.Problemf(model.Conflict, "%s already contains \"%s: %s\", and setup does not change existing settings: leave out --%[2]s, or edit the file", c.path, name, has)
	}
	for _, one := range []struct {
		name, want string
		has, added *string
	}{{"name", s.Name, &c.Name, &c.added.Name}, {"advertise", s.Advertise, &c.Advertise, &c.added.Advertise}, {"listen", s.Listen, &c.Listen, &c.added.Listen}} {
		switch {
		case one.want == "" || one.want == *one.has:
		case *one.has != "":
			return differs(one.name, *one.has)
		default:
			*one.has, *one.added = one.want, one.want
		}
	}
	if len(c.TrustedKeys) == 0 {
		c.TrustedKeys, c.added.TrustedKeys = s.TrustedKeys, s.TrustedKeys
	}
	if slices.ContainsFunc(s.TrustedKeys, func(key string) bool { return !slices.Contains(c.TrustedKeys, key) }) {
		return differs("trusted-key", strings.Join(c.TrustedKeys, ", "))
	}
	return nil
}

// Changed reports whether there are additions.
func (c *Config) Changed() bool {
	return c.added.Name+c.added.Advertise+c.added.Listen != "" || len(c.added.TrustedKeys) > 0
}

// Text returns the file with the additions.
func (c *Config) Text() ([]byte, error) {
	if !c.Changed() {
		return c.text, nil
	}
	added, err := yaml.Marshal(c.added)
	return slices.Concat(c.text, []byte("\n# Added by theseus setup.\n"), added), err
}

// Check runs the daemon to validate the configuration, including the additions.
func (c *Config) Check(ctx context.Context, daemon string) error {
	text, err := c.Text()
	if err != nil {
		return err
	}
	dir, err := os.MkdirTemp("", "theseus-setup-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	draft := filepath.Join(dir, "config.yaml")
	if err := os.WriteFile(draft, text, 0o600); err != nil {
		return err
	}
	if out, err := run(ctx, daemon, "check-config", "--config", draft); err != nil {
		return model.Problemf(model.Refused, "%s; nothing was changed", strings.ReplaceAll(cmp.Or(out, err.Error()), draft, c.path))
	}
	return nil
}

// Save writes the configuration with the additions, and preserves the file's owner and mode.
func (c *Config) Save() error {
	text, err := c.Text()
	if err != nil || !c.Changed() && disk.Exists(c.path) {
		return err
	}
	if err := tree.MakeDirs(filepath.Dir(c.path)); err != nil {
		return err
	}
	path, err := filepath.EvalSymlinks(c.path)
	if err != nil {
		return durable.WriteBytes(c.path, 0o644, text)
	}
	old, err := os.Stat(path)
	if err != nil {
		return err
	}
	owner := old.Sys().(*syscall.Stat_t)
	if err := durable.WriteBytes(path, old.Mode().Perm(), text); err != nil {
		return err
	}
	return os.Chown(path, int(owner.Uid), int(owner.Gid))
}

// Data returns the path of a file in the member's data directory.
func (c *Config) Data(name string) string { return filepath.Join(c.dataDir, name) }

// Endpoint returns the URL at which this host reaches its member.
func (c *Config) Endpoint() string {
	host, port, err := net.SplitHostPort(c.Listen)
	if err != nil {
		port = "8092"
	}
	if host == "" || net.ParseIP(host).IsUnspecified() {
		host = "127.0.0.1"
	}
	return "https://" + net.JoinHostPort(cmp.Or(c.Advertise, host), port)
}

// KeyList is the setting trusted-key: one key or file, or a list of them.
type KeyList []string

// UnmarshalYAML implements yaml.Unmarshaler.
func (l *KeyList) UnmarshalYAML(value *yaml.Node) error {
	for _, node := range append([]*yaml.Node{value}, value.Content...) {
		if node.Kind == yaml.ScalarNode && node.ShortTag() != "!!null" {
			*l = append(*l, node.Value)
		}
	}
	return nil
}
