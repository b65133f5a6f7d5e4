package staging

import (
	"io"
	"os"
	"path/filepath"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/staging/archivefile"
)

// Executable headers. Platform detection reads nothing beyond them.
const (
	elfAMD64 = "\x7fELF\x02\x01\x01\x00\x00\x00\x00\x00\x00\x00\x00\x00\x02\x00\x3e\x00"
	elfARM64 = "\x7fELF\x02\x01\x01\x00\x00\x00\x00\x00\x00\x00\x00\x00\x02\x00\xb7\x00"
	machO    = "\xcf\xfa\xed\xfe\x0c\x00\x00\x01\x00\x00\x00\x00\x02\x00\x00\x00\x00\x00\x00\x00"
)

func TestVerify_WrongPlatform(t *testing.T) {
	key, trust := newKey(t)
	rows := []refusalCase{}
	for _, r := range []struct{ what, name, body, built string }{
		{"daemon for another architecture", "bin/linux/amd64/theseusd", elfARM64 + daemonFor("amd64"), "linux/arm64"},
		{"daemon for another architecture on one of two platforms", "bin/linux/arm64/theseusd", elfAMD64 + daemonFor("arm64"), "linux/amd64"},
		{"daemon for another OS", "bin/linux/arm64/theseusd", machO + daemonFor("arm64"), "darwin/arm64"},
		{"CLI for another architecture", "bin/linux/amd64/theseus", elfARM64 + cliFor("amd64"), "linux/arm64"},
	} {
		platform, _ := archivefile.PlatformOf(r.name)
		rows = append(rows, refusalCase{r.what, func(d *draft) { d.replace(r.name, r.body) }, model.Refused,
			[]string{r.name, "built for " + r.built, "for " + platform, "GOARCH="}})
	}
	refuse(t, rows, key, trust, formats...)
}

func TestBuildAndSign_WrongPlatform(t *testing.T) {
	programs := bins(t, "linux/amd64", "linux/arm64")
	recipe := Recipe{Version: "1.1.0", Bins: programs, Extra: []byte(migratingManifest), Migrations: migrationDirs(t, "linux/amd64", "linux/arm64")}
	write(t, programs["linux/amd64"]+"/theseusd", elfAMD64+daemonFor("linux/amd64"))
	build(t, recipe)

	mover := recipe.Migrations["linux/arm64"] + "/item-form"
	write(t, mover, elfAMD64)
	checkProblem(t, Build(io.Discard, recipe), model.Refused, mover, "built for linux/amd64", "for linux/arm64")

	daemon := programs["linux/amd64"] + "/theseusd"
	write(t, daemon, elfARM64+daemonFor("linux/amd64"))
	checkProblem(t, Build(io.Discard, recipe), model.Refused, daemon, "built for linux/arm64", "for linux/amd64")

	key, _ := newKey(t)
	d := good(nil)
	d.replace("bin/linux/amd64/theseusd", elfARM64+daemonFor("amd64"))
	for _, f := range formats {
		path := filepath.Join(t.TempDir(), "p")
		if err := os.WriteFile(path, d.in(t, f), 0o644); err != nil {
			t.Fatal(err)
		}
		checkProblem(t, SignFile(t.Context(), path, archivefile.DefaultLimits(), key, false), model.Refused, "linux/arm64", "linux/amd64")
	}
}
