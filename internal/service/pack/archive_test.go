package pack

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/klauspost/compress/zstd"
	"github.com/ulikunitz/xz"
)

// tarOf returns a tar of entries: NAME=CONTENT, NAME->SYMLINK, NAME=>HARDLINK, or NAME for a device.
func tarOf(t testing.TB, entries ...string) string {
	var text bytes.Buffer
	w := tar.NewWriter(&text)
	for _, entry := range entries {
		h, content := tar.Header{Typeflag: tar.TypeChar, Name: entry, Mode: 0o755}, ""
		if name, target, found := strings.Cut(entry, "->"); found {
			h.Typeflag, h.Name, h.Linkname = tar.TypeSymlink, name, target
		} else if name, target, found := strings.Cut(entry, "=>"); found {
			h.Typeflag, h.Name, h.Linkname = tar.TypeLink, name, target
		} else if h.Name, content, found = strings.Cut(entry, "="); found {
			h.Typeflag, h.Size = tar.TypeReg, int64(len(content))
		}
		check(t, w.WriteHeader(&h))
		_, err := io.WriteString(w, content)
		check(t, err)
	}
	check(t, w.Close())
	return text.String()
}

func compress(t testing.TB, suffix, text string) string {
	var packed bytes.Buffer
	var w io.WriteCloser
	var err error
	switch suffix {
	case ".gz":
		w = gzip.NewWriter(&packed)
	case ".xz":
		w, err = xz.NewWriter(&packed)
	case ".zst":
		w, err = zstd.NewWriter(&packed)
	default:
		return text
	}
	check(t, err)
	_, err = io.WriteString(w, text)
	check(t, err, w.Close())
	return packed.String()
}

func debOf(t testing.TB, suffix string, entries ...string) string {
	return debWith(t, "Package: app\nVersion: 1.20-1\n", suffix, entries...)
}

func debWith(t testing.TB, control, suffix string, entries ...string) string {
	member := func(name, content string) string {
		return fmt.Sprintf("%-48s%-10d`\n%s%s", name, len(content), content, "\n"[:len(content)%2])
	}
	return arMagic + member("debian-binary", "2.0\n") + member("_extra", "odd") +
		member("control.tar"+suffix, compress(t, suffix, tarOf(t, "./md5sums=", "./control="+control))) + member("data.tar"+suffix, compress(t, suffix, tarOf(t, entries...)))
}

func TestBuild_Deb(t *testing.T) {
	for _, suffix := range []string{"", ".gz", ".xz", ".zst"} {
		p := newProject(t, "/bin/app: app_$VERSION-*.deb", "/lib/app: [app_1.20-1.deb, client.deb]")
		p.write("app_1.19-1.deb", "another version", 0o644)
		p.write("app_1.20-1.deb", debOf(t, suffix, "./dev/unused", "./real/app=program", "./sbin->/real", "./bin/app->../sbin/app",
			"./lib/app/hard=>./real/app", "./lib/app/out->../../etc", "./lib/apple=other"), 0o644)
		p.write("client.deb", debOf(t, suffix, "./lib/app/client=client"), 0o644)
		p.wantTree("bin/ 755", "bin/app 755 program", "lib/ 755", "lib/app/ 755", "lib/app/client 755 client",
			"lib/app/hard 755 program", "lib/app/out 777 ../../etc")
	}
}

func TestBuild_RepackedDeb(t *testing.T) {
	for _, version := range []string{"1%3a1.20+ds-0+deb13u1", "1.20~dfsg1-2", "1.20.dfsg.2-1", "1.20+repack+ds-1"} {
		p := newProject(t, "/bin/app: app_$VERSION-*.deb")
		p.write("app_1.20.1+ds-1.deb", "another version", 0o644)
		p.write("app_1.20~rc1+ds-1.deb", "another version", 0o644)
		p.write("app_"+version+".deb", debOf(t, "", "./bin/app=program"), 0o644)
		p.wantTree("bin/ 755", "bin/app 755 program")
	}
}

func TestBuild_TarGz(t *testing.T) {
	p := newProject(t, "/app: dist/app.tar.gz:app-*/run", "/srv: dist/app.tar.gz:.")
	p.write("dist/app.tar.gz", compress(t, ".gz", tarOf(t, "app-v1/run=program")), 0o644)
	p.wantTree("app 755 program", "srv/ 755", "srv/app-v1/ 755", "srv/app-v1/run 755 program")
}

func TestBuild_ArchiveRefusals(t *testing.T) {
	good := debOf(t, ".xz", "x/a=1", "y/a=2", "dangling->x/b", "loop->loop", "dev/null")
	flipped := []byte(compress(t, ".gz", tarOf(t, "app=1")))
	flipped[len(flipped)-6] ^= 1
	for source, want := range map[string]string{
		"none_*.deb":               "no file matches",
		"g*.deb":                   "matches good.deb and good2.deb",
		"good.deb":                 "the archive contains no app: write the path inside",
		"good.deb:a":               `the archive contains no a (did you mean "x/a"?)`,
		"good.deb:*/a":             `matches both "x/a" and "y/a"`,
		"good.deb:dangling":        `dangling is a link to "x/b", which is not in the archive`,
		"good.deb:loop":            "a symlink loop",
		"good.deb:dev":             "/app/null would be a device",
		"[good.deb:x, good.deb:y]": "/app/a comes from two sources",
		"cut.deb":                  "cannot be unpacked",
		"flipped.tgz":              "invalid checksum",
		"page.deb":                 `begins with "<html>"`,
		"old.deb":                  `compressed as ".bz2"`,
		"escape.deb":               `"../app" leads out of the archive`,
	} {
		p := newProject(t, "/app: "+source)
		for name, content := range map[string]string{"good.deb": good, "good2.deb": good, "cut.deb": good[:len(good)-60], "flipped.tgz": string(flipped),
			"page.deb": "<html>", "old.deb": debOf(t, ".bz2"), "escape.deb": debOf(t, "", "../app=1")} {
			p.write(name, content, 0o644)
		}
		p.wantRefusal(want)
	}
}
