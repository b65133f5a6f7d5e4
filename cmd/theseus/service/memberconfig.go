package service

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"go.yaml.in/yaml/v3"

	"github.com/theseusd/theseus/cmd/theseus/setup"
	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/internal/text/textfile"
	"github.com/theseusd/theseus/staging"
)

// memberConfig holds the theseusd settings that an adoption needs.
type memberConfig struct {
	Name        string        `yaml:"name"`
	TrustedKeys setup.KeyList `yaml:"trusted-key"`

	root, path string
}

// ReadMemberConfig reads the default configuration file. The result is empty if the file is missing or
// unreadable.
func ReadMemberConfig(root string) (c memberConfig, err error) {
	if root != "" {
		if c.root, err = filepath.Abs(root); err != nil {
			return c, err
		}
	}
	c.path = c.root + "/etc/theseus/config.yaml"
	raw, err := textfile.ReadFile(c.path, textfile.Limit)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrPermission) {
		return c, nil
	}
	if err == nil && yaml.Unmarshal(raw, &c) != nil { // its error may quote a secret
		err = fmt.Errorf("%s cannot be read: see `theseusd check-config`", c.path)
	}
	return c, err
}

// keys returns the trusted keys. It fails if the member's user could have chosen them.
func (c memberConfig) keys() ([]string, error) {
	for _, key := range c.TrustedKeys {
		files := []string{c.path}
		if _, err := os.Stat(key); err == nil {
			whole, _ := filepath.Abs(key)
			files = append(files, whole)
		}
		for _, file := range files {
			if err := disk.CheckProtected(c.root, file); err != nil {
				return nil, err
			}
		}
	}
	trust, err := staging.LoadTrust(c.TrustedKeys, false)
	return trust.Keys(), err
}
