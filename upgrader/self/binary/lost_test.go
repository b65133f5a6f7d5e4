package binary

import (
	"os"
	"testing"
)

func TestLostCapabilities(t *testing.T) {
	p := newTestDirs(t, os.Geteuid())
	own := &Own{Path: p.put(t, "theseusd", "", "")} // the running image is the test binary, which has no capabilities
	if lost, err := own.LostCapabilities(); err != nil || lost != "" {
		t.Errorf("nothing is kept: lost %q, %v", lost, err)
	}
	kept := p.put(t, ".theseusd.previous", "", "")
	if lost, err := own.LostCapabilities(); err != nil || lost != "" {
		t.Errorf("%s has none: lost %q, %v", kept, lost, err)
	}
	setcap(t, "cap_net_bind_service=ep", kept)
	if lost, err := own.LostCapabilities(); err != nil || lost != "cap_net_bind_service=ep" {
		t.Errorf("lost %q, %v", lost, err)
	}
}
