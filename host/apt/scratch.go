package apt

import (
	"fmt"
	"os"

	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/pkgmgr"
)

// Scratch returns a temporary patch, and makes the apt of this process keep its cache there. Otherwise even a question
// to apt rewrites an outdated cache. The caller removes the patch's directory, after an error too.
func Scratch(m pkgmgr.Manager) (p pkgmgr.Patch, err error) {
	p.Manager = m
	p.Dir, err = os.MkdirTemp("/var/tmp", "theseus-check-")
	if err != nil {
		return p, err
	}
	var settings string
	if own := os.Getenv("APT_CONFIG"); own != "" {
		settings = disk.ReadText(own) + "\n"
	}
	for _, name := range []string{"pkgcache", "srcpkgcache"} {
		file := p.File(name + ".bin")
		CopyChecked("/var/cache/apt/"+name+".bin", file, "") // apt rebuilds a missing or damaged cache
		settings += fmt.Sprintf("Dir::Cache::%s %q;\n", name, file)
	}
	if err := os.WriteFile(p.File("apt.conf"), []byte(settings), 0o600); err != nil {
		return p, err
	}
	return p, os.Setenv("APT_CONFIG", p.File("apt.conf"))
}
