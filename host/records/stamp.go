package records

import (
	"fmt"
	"os"
)

// Stamp returns a text that changes when a service is registered, adopted, switched or released, or its env file is
// edited. Each line begins with the name of a service, followed by a space or a dot. It is far cheaper than Services.
func (l Local) Stamp() string {
	var stamp []byte
	for _, dir := range []string{TreesDir, EnvDir} {
		entries, _ := os.ReadDir(l.Root + dir) // Services reports the error
		for _, e := range entries {
			if info, err := e.Info(); err == nil {
				stamp = fmt.Appendln(stamp, e.Name(), info.ModTime().UnixNano())
			}
		}
	}
	return string(stamp)
}
