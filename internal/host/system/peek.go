package system

import "github.com/theseusd/theseus/internal/text/textfile"

// PeekConfig returns the host.yaml below root for the member, which is not root. If the file is missing, closed to other users or
// invalid, it returns the defaults: the root helper reports that.
func PeekConfig(root string) Config {
	text, err := textfile.ReadFile(root+ConfigFile, textfile.Limit)
	if err != nil {
		return Config{}
	}
	c, err := ParseConfig(text)
	if err != nil {
		return Config{}
	}
	return c
}
