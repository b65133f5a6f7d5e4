package system

import (
	"errors"
	"fmt"
	"io/fs"

	"github.com/theseusd/theseus/internal/text/textfile"
)

// ReadConfig reads the ConfigFile below root. A missing file has the defaults. One that is invalid, or closed to this user, is an error.
func ReadConfig(root string) (Config, error) {
	file := root + ConfigFile
	text, err := textfile.ReadFile(file, textfile.Limit)
	if errors.Is(err, fs.ErrNotExist) {
		return Config{}, nil
	}
	if err != nil {
		return Config{}, err
	}
	c, err := ParseConfig(text)
	if err != nil {
		return Config{}, fmt.Errorf("%s, %w", file, err)
	}
	return c, nil
}
