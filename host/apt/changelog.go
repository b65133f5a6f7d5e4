package apt

import (
	"archive/tar"
	"cmp"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"path"
	"slices"
	"strings"

	"github.com/theseusd/theseus/host/pkgmgr"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/internal/os/deb"
)

const (
	maxChangelog = 32 << 20 // unpacked; a kernel's has 4 MiB
	maxFetched   = 512 << 20
	docDir       = "/usr/share/doc/"
)

// unreadable is a lasting reason why the CVE ids of an update are unknown.
type unreadable string

func (e unreadable) Error() string { return string(e) }

const errNoChangelog = unreadable("the package has no changelog")

var errNotFetched = errors.New("the deb is not downloaded")

// changelog is the changelog in a deb.
type changelog struct {
	text    string
	rebuild string // the entry of a binary-only upload
	link    string // the package that has the text, if this one has only a symbolic link
}

// changelogOf returns the changelog of b, which may be in another deb of the same source.
func changelogOf(ctx context.Context, p pkgmgr.Patch, b binary, fetch bool) (changelog, error) {
	for range 4 { // links may form a circle
		log, err := readDeb(ctx, p, b, fetch)
		if err != nil || log.text != "" {
			return log, err
		}
		if log.link == "" {
			break
		}
		others, _ := binaries(ctx, p, log.link) // apt fails for an unknown package
		i := slices.IndexFunc(others, func(o binary) bool { return o.name == log.link && o.sourceVersion == b.sourceVersion })
		if i < 0 {
			return log, fmt.Errorf("the changelog is in the package %.80q, which the sources lack in that version", log.link)
		}
		b = others[i]
	}
	return changelog{}, errNoChangelog
}

// ownDeb returns the patch's file of b, or "".
func ownDeb(ctx context.Context, p pkgmgr.Patch, b binary) string {
	if file := FindDeb(ctx, p.File("debs"), b.name, b.version, b.arch); file != "" {
		return file
	}
	shipped := p.Repository() + "/" + path.Base(b.file)
	if info, err := os.Stat(shipped); err == nil && !info.IsDir() {
		return shipped
	}
	return ""
}

// readDeb reads the patch's own deb of b, or else a temporary download.
func readDeb(ctx context.Context, p pkgmgr.Patch, b binary, fetch bool) (changelog, error) {
	if file := ownDeb(ctx, p, b); file != "" {
		return extractChangelog(ctx, file, b)
	}
	if !fetch {
		return changelog{}, errNotFetched
	}
	if b.size > maxFetched {
		return changelog{}, unreadable(fmt.Sprintf("only a patch downloads a deb of more than %d MiB", maxFetched>>20))
	}
	if err := pkgmgr.CheckFree(p.Dir, 2*b.size+SpareSpace, "free some space"); err != nil {
		return changelog{}, err
	}
	err := FetchDebs(ctx, p, b.name+":"+b.arch+"="+b.version)
	file := FindDeb(context.WithoutCancel(ctx), p.File("debs/partial"), b.name, b.version, b.arch)
	defer os.Remove(file) // also the part of a download that has failed
	if err != nil {
		return changelog{}, err
	}
	if file == "" {
		return changelog{}, errors.New("the deb is missing after its download")
	}
	return extractChangelog(ctx, file, b)
}

// FetchDebs has apt download and verify debs, each given as NAME=VERSION, in the patch's debs/partial. It takes no lock.
func FetchDebs(ctx context.Context, p pkgmgr.Patch, wanted ...string) error {
	dir := p.File("debs/partial")
	pkgmgr.Run(ctx, "chown", "_apt", dir) // if that fails, apt downloads as the caller
	_, err := pkgmgr.RunIn(ctx, dir, "apt-get", slices.Concat(Options(p), []string{"--quiet", "download", "--"}, wanted)...)
	return pkgmgr.WithRemedy(err, "")
}

func extractChangelog(ctx context.Context, file string, b binary) (log changelog, err error) {
	err = scanDeb(ctx, file, func(files *tar.Reader) (err error) {
		log, err = scanDocs(files, b)
		return err
	})
	return log, err
}

// scanDeb passes a deb's files to scan, and writes none of them to disk.
func scanDeb(ctx context.Context, file string, scan func(*tar.Reader) error) error {
	return scanArchive(ctx, "--fsys-tarfile", file, scan)
}

// scanArchive reads the archive of a deb that an option of dpkg-deb selects.
func scanArchive(ctx context.Context, option, file string, scan func(*tar.Reader) error) error {
	cmd := exec.CommandContext(ctx, "dpkg-deb", option, file)
	cmd.Env = append(os.Environ(), "DPKG_DEB_THREADS_MAX=1") // the host's services are at work
	out, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	defer context.AfterFunc(ctx, func() { out.Close() })() // the children of dpkg-deb outlive it
	err = scan(tar.NewReader(out))
	io.Copy(io.Discard, out) // Wait reports a failure
	if failure := cmd.Wait(); failure != nil {
		return fmt.Errorf("dpkg-deb cannot unpack the deb: %w", failure)
	}
	return err
}

// scanDocs finds the changelog among a deb's files. changelog.gz is upstream's, unless the package is native and has no other.
func scanDocs(files *tar.Reader, b binary) (log changelog, err error) {
	var native changelog
	var nativeErr error
	dir := docDir + b.name
	for err == nil {
		var h *tar.Header
		if h, err = files.Next(); err != nil {
			break
		}
		switch path.Join("/", h.Name) {
		case dir:
			log.link = linkedPackage(h)
		case dir + "/changelog.Debian.gz":
			log.link = linkedPackage(h)
			log.text, err = gunzip(files)
		case dir + "/changelog.Debian." + b.arch + ".gz":
			log.rebuild, err = gunzip(files)
		case dir + "/changelog.gz":
			native.link = linkedPackage(h)
			native.text, nativeErr = gunzip(files)
		}
	}
	if err != io.EOF {
		return log, err
	}
	if log.text != "" || cmp.Or(log.link, b.name) != b.name {
		return log, nil
	}
	native.rebuild = log.rebuild
	return native, nativeErr
}

// linkedPackage returns the package into whose documentation a symbolic link points, or "".
func linkedPackage(h *tar.Header) string {
	if h.Typeflag != tar.TypeSymlink {
		return ""
	}
	target := h.Linkname
	if !path.IsAbs(target) {
		target = path.Join("/", h.Name, "..", target)
	}
	name, _, _ := strings.Cut(strings.TrimPrefix(target, docDir), "/")
	return name
}

// gunzip returns "" for an empty file or a link.
func gunzip(packed io.Reader) (string, error) {
	var text strings.Builder
	r, err := gzip.NewReader(packed)
	if err == nil {
		_, err = io.CopyN(&text, r, maxChangelog+1)
	}
	switch err {
	case io.EOF:
		return text.String(), nil
	case nil:
		return "", unreadable(fmt.Sprintf("the changelog has more than %d MiB", maxChangelog>>20))
	}
	return "", unreadable("the changelog is damaged: " + err.Error())
}

// Mentions implements pkgmgr.Manager.
func (Manager) Mentions(ctx context.Context, id string, packages pkgmgr.Versions) (all []system.Mention, err error) {
	for _, name := range slices.Sorted(maps.Keys(packages)) {
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		if entries := installedChangelog(name); entries != nil {
			all = append(all, system.Mention{Package: name, Version: packages[name], Named: slices.Contains(deb.CVEs(entries), id)})
		}
	}
	return all, nil
}

func installedChangelog(name string) []deb.Entry {
	f, err := os.Open(docDir + name + "/changelog.Debian.gz")
	if err != nil {
		f, err = os.Open(docDir + name + "/changelog.gz") // of a native package
	}
	if err != nil {
		return nil
	}
	defer f.Close()
	text, _ := gunzip(f) // a damaged changelog has no entries
	return deb.ParseChangelog(text)
}
