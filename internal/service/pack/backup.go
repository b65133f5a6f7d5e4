package pack

import (
	"strings"

	"github.com/theseusd/theseus/internal/service/manifest"
	"github.com/theseusd/theseus/internal/text/lazyregexp"
)

var pipe = lazyregexp.New(`[^|]\|[^|]`)

// pipeWarning warns of a backup such as `dump | gzip`, which succeeds although the dump has failed.
func pipeWarning(s manifest.Service) string {
	if command := s.Commands[manifest.Backup]; pipe.MatchString(command) && !strings.Contains(command, "pipefail") {
		return "the backup of " + s.Name + " has a pipe, and sh ignores a failure before its last command: write a file first, or use `bash -o pipefail -c '...'`"
	}
	return ""
}
