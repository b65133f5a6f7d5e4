package system

import (
	"maps"
	"testing"
)

func TestParseSourceRPMs(t *testing.T) {
	got := parseSourceRPMs("gpg-pubkey (none)\nlibblkid util-linux-2.37.4-18.el9.src.rpm\n")
	if !maps.Equal(got, map[string]string{"libblkid": "util-linux"}) {
		t.Errorf("got %v", got)
	}
}
