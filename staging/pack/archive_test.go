package pack

import (
	"archive/tar"
	"archive/zip"
	"bytes"
	"compress/gzip"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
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

// bzip2Tar is a tar with the executable app/run, made by GNU tar and bzip2. Go has no encoder for that format.
const bzip2Tar = "" +
	"\x42\x5a\x68\x39\x31\x41\x59\x26\x53\x59\x98\xfc\xb9\xf4\x00\x00\x2a\xdb\x80\xc9\x80\x40\x00\xf6\x80\x00\x20" +
	"\x60\x83\xde\x00\x04\x18\x20\x00\x54\x50\xd0\x00\x00\x69\xa0\x92\xa6\x09\x93\x4d\x0f\x50\xd0\x0d\x8c\xbe\x46" +
	"\xf1\x10\x67\x69\x9a\x56\x92\x41\x80\x52\xef\xbb\xe0\x92\x68\x21\xcd\x36\xab\xb6\x8c\x96\x44\x3d\xe7\x97\x50" +
	"\x24\x78\x05\x84\xd2\x91\xcf\xf1\x77\x24\x53\x85\x09\x09\x8f\xcb\x9f\x40"

// zipEntry is a file of a zip. Without a mode, it is written as on Windows.
type zipEntry struct {
	name, content string
	mode          fs.FileMode
}

func zipOf(t testing.TB, entries ...zipEntry) string {
	var packed bytes.Buffer
	w := zip.NewWriter(&packed)
	for _, e := range entries {
		h := &zip.FileHeader{Name: e.name, Method: zip.Deflate}
		if e.mode != 0 {
			h.SetMode(e.mode)
		}
		file, err := w.CreateHeader(h)
		check(t, err)
		_, err = io.WriteString(file, e.content)
		check(t, err)
	}
	check(t, w.Close())
	return packed.String()
}

func TestBuild_ArchiveFormats(t *testing.T) {
	plain := tarOf(t, "app/run=program")
	zipped := zipOf(t, zipEntry{"app/run", "program", 0o755})
	for name, content := range map[string]string{
		"a.tar": plain, "a.tar.bz2": bzip2Tar, "a.tbz2": bzip2Tar, "a.zip": zipped, "A.ZIP": zipped,
		"a.tar.xz": compress(t, ".xz", plain), "a.txz": compress(t, ".xz", plain),
		"a.tar.zst": compress(t, ".zst", plain), "unpacked-by-a-browser.tar.gz": plain,
	} {
		t.Run(name, func(t *testing.T) {
			p := newProject(t, "/app: "+name, "/run: "+name+":*/run")
			p.write(name, content, 0o644)
			p.wantTree("app/ 755", "app/run 755 program", "run 755 program")
		})
	}
}

func TestBuild_ArchiveAsFile(t *testing.T) {
	p := newProject(t, "/image.tar: v2.tar", "/plugin.zip: V2.ZIP")
	p.write("v2.tar", "image", 0o644)
	p.write("V2.ZIP", "plugin", 0o644)
	p.wantTree("image.tar 644 image", "plugin.zip 644 plugin")
}

func TestBuild_ZipFromMacOS(t *testing.T) {
	p := newProject(t, "/app: a.zip:*")
	p.write("a.zip", zipOf(t, zipEntry{"v2/run", "program", 0o755}, zipEntry{"v2/sourced", "#!/bin/sh", 0o644},
		zipEntry{"v2/link", "run", fs.ModeSymlink | 0o777}, zipEntry{"__MACOSX/v2/._run", "attributes", 0o644}), 0o644)
	p.wantTree("app/ 755", "app/link 777 run", "app/run 755 program", "app/sourced 644 #!/bin/sh")
}

func TestBuild_ZipFromWindows(t *testing.T) {
	p := newProject(t, "/app: a.zip:.")
	p.write("a.zip", zipOf(t, zipEntry{name: "bin/"}, zipEntry{name: `bin\run`, content: "#!/bin/sh"},
		zipEntry{name: `empty\`}, zipEntry{name: "readme", content: "text"}), 0o644)
	p.wantTree("app/ 755", "app/bin/ 755", "app/bin/run 755 #!/bin/sh", "app/empty/ 755", "app/readme 644 text")
}

func TestBuild_DamagedArchives(t *testing.T) {
	zipped := zipOf(t, zipEntry{"app/run", "program", 0o755})
	encrypted := []byte(zipped)
	encrypted[strings.Index(zipped, "PK\x01\x02")+8] |= 1 // the flags in the central directory
	for name, c := range map[string]struct{ content, want string }{
		"cut.zip":       {zipped[:len(zipped)-30], "cannot be unpacked"},
		"cut.tar.bz2":   {bzip2Tar[:len(bzip2Tar)-4], "cannot be unpacked"},
		"cut.tar":       {tarOf(t, "app/a=1", "app/b=2")[:1024], "unexpected EOF"},
		"app.rpm":       {"an rpm", "is not a deb, a zip, or a tar"},
		"app.gz":        {compress(t, ".gz", "program"), "is not a deb, a zip, or a tar"},
		"empty.tar":     {"", `begins with ""`},
		"encrypted.zip": {string(encrypted), "is encrypted"},
		"escape.zip":    {zipOf(t, zipEntry{name: `..\app`}), "leads out of the archive"},
		"flat.zip":      {zipOf(t, zipEntry{name: "run"}), "ARCHIVE:. is all of it"},
	} {
		t.Run(name, func(t *testing.T) {
			p := newProject(t, "/app: "+name)
			p.write(name, c.content, 0o644)
			p.wantRefusal(c.want)
		})
	}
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
		"old.deb":                  `compressed as ".lzma"`,
		"escape.deb":               `"../app" leads out of the archive`,
	} {
		p := newProject(t, "/app: "+source)
		for name, content := range map[string]string{"good.deb": good, "good2.deb": good, "cut.deb": good[:len(good)-60], "flipped.tgz": string(flipped),
			"page.deb": "<html>", "old.deb": debOf(t, ".lzma"), "escape.deb": debOf(t, "", "../app=1")} {
			p.write(name, content, 0o644)
		}
		p.wantRefusal(want)
	}
}

func FuzzReadArchive(f *testing.F) {
	f.Add(zipOf(f, zipEntry{"a/link", "b", fs.ModeSymlink | 0o777}, zipEntry{name: `a\b`, content: "#!"}))
	f.Add(tarOf(f, "a/b=1", "c=>a/b"))
	f.Add(bzip2Tar)
	f.Fuzz(func(t *testing.T, content string) {
		p := newProject(t)
		p.write("source", content, 0o644)
		a, err := readArchive(t.Context(), p.path("source"))
		if err != nil {
			return
		}
		defer a.spool.Close()
		for name := range a.nodes {
			if !filepath.IsLocal(name) {
				t.Errorf("accepted %q", name)
			}
		}
	})
}
