package records

import (
	"fmt"
	"os"
)

// Stamp returns a text that changes when a service is registered, adopted, switched or released, or its env file is
// edited. It is far cheaper than Services.
func (l Local) Stamp() string {
	var stamp []byte
	for _, dir := range []string{TreesDir, EnvDir} {
		entries, _ := os.ReadDir(l.Root + dir) // Services reports the error
		for _, e := range entries {
			if info, err := e.Info(); err == nil {
				stamp = fmt.Append(stamp, e.Name(), info.ModTime().UnixNano())
			}
		}
	}
	return string(stamp)
}
