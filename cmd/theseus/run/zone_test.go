package run

import (
	"os"
	"path/filepath"
	"testing"
	"time"
)

func TestZoneName(t *testing.T) {
	tokyo := time.FixedZone("Local", 9*60*60)
	for target, want := range map[string]string{
		"/usr/share/zoneinfo/Asia/Tokyo":         "Asia/Tokyo",
		"../usr/share/zoneinfo/posix/Asia/Tokyo": "Asia/Tokyo",
		"/usr/share/zoneinfo/Etc/UTC":            "", // with another zone's file mounted over it
		"/usr/share/zoneinfo/Europe/Berlin":      "",
		"/etc/writable/localtime":                "",
	} {
		link := filepath.Join(t.TempDir(), "localtime")
		if err := os.Symlink(target, link); err != nil {
			t.Fatal(err)
		}
		if got, known := zoneName(tokyo, link); got != want || known != (want != "") {
			t.Errorf("%s: %q, %t; want %q", target, got, known, want)
		}
	}
}
