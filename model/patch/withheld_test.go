package patch

import (
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
)

func TestAmong_WholeSource(t *testing.T) {
	sources := map[string]string{"mount": "util-linux", "bsdutils": "util-linux", "libblkid1": "util-linux", "fdisk": "util-linux"}
	changes := []model.PackageChange{{Name: "bsdutils", To: "1:2.38-5"}, {Name: "libblkid1:i386", To: "9+2.38-5"},
		{Name: "mount", To: "2.38-5"}, {Name: "sudo", To: "2.38-5"}}
	const all = "bsdutils libblkid1:i386 mount"
	for entry, want := range map[model.PackageVersion]string{
		{Package: "mount"}:                       all,
		{Package: "mount", Version: "2.38-5"}:    all,
		{Package: "mount", Version: "3:2.38-5"}:  all,
		{Package: "fdisk"}:                       all,
		{Package: "util-linux"}:                  all,
		{Package: "eject", Source: "util-linux"}: all,
		{Package: "sudo"}:                        "sudo",
		{Package: "mount", Version: "2.38-4"}:    "",
		{Package: "mount", Version: "2.38"}:      "",
		{Package: "moun"}:                        "",
	} {
		if got := strings.Join(WithheldAmong(changes, []model.PackageVersion{entry}, sources), " "); got != want {
			t.Errorf("%s withholds %q, want %q", entry, got, want)
		}
	}
}
