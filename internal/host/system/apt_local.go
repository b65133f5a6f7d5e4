package system

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

// localDeb matches a line of --print-uris, and captures the path, the name in the cache, and the digest.
var localDeb = regexp.MustCompile(`(?m)^'file:(.*)' ([^/\s]+) \d+ (?:SHA256:(\w+))?`)

// copyLocalDebs puts the debs of file: sources among the downloads. apt leaves them in their archive, which may
// have dropped them by the host's turn.
func (p Patch) copyLocalDebs(ctx context.Context) error {
	out, err := run(ctx, "apt-get", append(p.installArgs(), "--print-uris", "-o", "Acquire::ForceHash=SHA256")...)
	if err != nil {
		return err
	}
	for _, m := range localDeb.FindAllStringSubmatch(out, -1) {
		from, err := url.PathUnescape(m[1])
		if err != nil || !exists(from) { // an older apt does not escape it
			from = m[1]
		}
		if strings.HasPrefix(filepath.Clean(from), p.Repository()+"/") {
			continue
		}
		if err := copyChecked(from, p.file("debs/"+m[2]), m[3]); err != nil {
			return err
		}
	}
	return nil
}

// copyChecked compares the digest, if the index has one, because apt checks only the size of a file in its cache.
func copyChecked(from, to, digest string) error {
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
