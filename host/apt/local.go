package apt

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"net/url"
	"os"
	"path/filepath"
	"strings"

	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/pkgmgr"
	"github.com/theseusd/theseus/internal/text/lazyregexp"
)

// localDeb matches a line of --print-uris, and captures the path, the name in the cache, and the digest.
var localDeb = lazyregexp.New(`(?m)^'file:(.*)' ([^/\s]+) \d+ (?:SHA256:(\w+))?`)

// CopyLocalDebs puts the debs of file: sources among the downloads. apt leaves them in their archive, which may
// have dropped them by the host's turn.
func CopyLocalDebs(ctx context.Context, p pkgmgr.Patch) error {
	out, err := pkgmgr.Run(ctx, "apt-get", append(installArgs(p), "--print-uris", "-o", "Acquire::ForceHash=SHA256")...)
	if err != nil {
		return err
	}
	for _, m := range localDeb.FindAllStringSubmatch(out, -1) {
		from, err := url.PathUnescape(m[1])
		if err != nil || !disk.Exists(from) { // an older apt does not escape it
			from = m[1]
		}
		if strings.HasPrefix(filepath.Clean(from), p.Repository()+"/") {
			continue
		}
		if err := CopyChecked(from, p.File("debs/"+m[2]), m[3]); err != nil {
			return err
		}
	}
	return nil
}

// CopyChecked compares the digest, if the index has one, because apt checks only the size of a file in its cache.
func CopyChecked(from, to, digest string) error {
	source, err := os.Open(from)
	if err != nil {
		return err
	}
	defer source.Close()
	target, err := os.OpenFile(to, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o644)
	if err != nil {
		return err
	}
	sum := sha256.New()
	_, err = io.Copy(io.MultiWriter(target, sum), source)
	if err == nil && digest != "" && !strings.EqualFold(fmt.Sprintf("%x", sum.Sum(nil)), digest) {
		err = fmt.Errorf("%s differs from its entry in the index: start the patch again when the archive is complete", from)
	}
	return errors.Join(err, target.Close())
}

// UseRepository makes Repository the only source of this patch's apt. more holds further lines of its configuration.
func UseRepository(ctx context.Context, p pkgmgr.Patch, more string) error {
	if err := os.WriteFile(p.File("sources.list"), []byte("deb [trusted=yes] file:"+p.Repository()+" ./\n"), 0o644); err != nil {
		return err
	}
	more += fmt.Sprintf("Dir::Etc::sourcelist %q;\nDir::Etc::sourceparts \"-\";\nAPT::Default-Release \"\";\n", p.File("sources.list"))
	if err := Configure(p, more); err != nil {
		return err
	}
	_, err := pkgmgr.Run(ctx, "apt-get", "--config-file", p.File("apt.conf"), "update", "--quiet")
	return err
}

// IndexEntry returns the paragraph of a deb in the index of a local repository.
func IndexEntry(control, path string, size int64, sum []byte) string {
	return fmt.Sprintf("%s\nFilename: ./%s\nSize: %d\nSHA256: %x\n\n", strings.TrimSpace(control), filepath.Base(path), size, sum)
}
