package staging

import (
	"io"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/staging/archivefile"
)

func TestBuild_Installers(t *testing.T) {
	key, trust := newKey(t)
	r := Recipe{Version: "1.1.0", Bins: bins(t, "linux/amd64", "linux/arm64"), Installers: t.TempDir(), Key: &key}
	add := func(names ...string) {
		for _, name := range names {
			write(t, r.Installers+"/"+name, name)
		}
	}
	add("theseus_1.1.0-1_amd64.deb", "theseus_1.1.01-1_arm64.deb", "theseus-keyring_1.1.0-1_arm64.deb")
	checkProblem(t, Build(io.Discard, r), model.Refused, "no deb or rpm of 1.1.0 for linux/arm64")

	add("theseus-1.1.0-1.aarch64.rpm")
	archive := build(t, r)
	if _, err := verify(t, archive, archivefile.DefaultLimits(), trust); err != nil {
		t.Fatal(err)
	}
	p := openBytes(t, archive)
	content, size, err := p.Installer("linux/amd64", "deb")
	checkBinary(t, "the deb", imageOf("theseus_1.1.0-1_amd64.deb"), content, size, err)
	content, size, err = p.Installer("linux/arm64", "rpm")
	checkBinary(t, "the rpm", imageOf("theseus-1.1.0-1.aarch64.rpm"), content, size, err)
	_, _, err = p.Installer("linux/amd64", "rpm")
	checkProblem(t, err, model.Refused, "no rpm for linux/amd64")

	add("theseus_1.1.0~rc1-1_amd64.deb")
	checkProblem(t, Build(io.Discard, r), model.Refused, "remove one")
}
