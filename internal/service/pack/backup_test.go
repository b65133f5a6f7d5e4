package pack

import (
	"testing"

	"github.com/theseusd/theseus/internal/service/manifest"
)

func TestBackup_WarnsOfPipeWithoutPipefail(t *testing.T) {
	for command, warns := range map[string]bool{"dump | gzip >f": true, "dump >f || exit": false, "bash -o pipefail -c 'dump | gzip >f'": false, "": false} {
		if got := pipeWarning(manifest.Service{Commands: map[manifest.Command]string{manifest.Backup: command}}); (got != "") != warns {
			t.Errorf("%s: got %q", command, got)
		}
	}
}
