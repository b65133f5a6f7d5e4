package upgrade

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/internal/proxy"
	"github.com/theseusd/theseus/staging/catalog"
)

// The code in archive*.go implements `theseus package` and `theseus catalog`, and opens the FILE argument
// of other commands: a path, stdin, a URL or a catalog item. It does not contact the cluster.

const FileHelp = `
FILE may be - for stdin, an http or https URL, which is streamed to the cluster,
or catalog:NAME, which is downloaded and verified first.`

// File is an open FILE argument.
type File struct {
	io.ReadCloser
	File   *os.File // nil when it can be read only once
	Size   int64    // in bytes; -1: not known
	Digest string   // SHA-256 in hex; "" for a stream

	Item    *catalog.Item    // nil unless it is from a catalog
	Catalog *catalog.Catalog // set if the argument was catalog:NAME
}

// OpenFile opens file, and hashes it if it can be read again.
func OpenFile(a *cli.App, c *cobra.Command, file string) (*File, error) {
	switch {
	case file == "-":
		return &File{ReadCloser: io.NopCloser(a.Stdin), Size: -1}, nil
	case strings.HasPrefix(file, "http://"), strings.HasPrefix(file, "https://"):
		return download(c.Context(), file)
	case strings.HasPrefix(file, catalogPrefix):
		return fromCatalog(c, a, file)
	}
	return openFile(file)
}

func openFile(file string) (*File, error) {
	f, err := os.Open(file)
	if err != nil {
		return nil, err
	}
	in, err := opened(file, f)
	if err != nil {
		f.Close()
		return nil, err
	}
	return in, nil
}

func opened(name string, f *os.File) (*File, error) {
	info, err := f.Stat()
	if err != nil {
		return nil, err
	}
	if info.IsDir() {
		return nil, fmt.Errorf("open %s: it is a directory", name)
	}
	if !info.Mode().IsRegular() {
		return &File{ReadCloser: f, Size: -1}, nil
	}
	in := &File{ReadCloser: f, File: f, Size: info.Size()}
	if in.Size == 0 {
		return in, nil // let the server report the problem
	}
	sum := sha256.New()
	if _, err := io.Copy(sum, io.NewSectionReader(f, 0, in.Size)); err != nil {
		return nil, err
	}
	in.Digest = hex.EncodeToString(sum.Sum(nil))
	return in, nil
}

// download opens a URL for reading.
func download(ctx context.Context, url string) (*File, error) {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return nil, errors.New("download: the address is not a valid URL") // the cause would quote the URL, with any password
	}
	answer, err := http.DefaultClient.Do(r)
	if err != nil {
		return nil, fmt.Errorf("download: %w%s", err, proxy.Note(err))
	}
	if answer.StatusCode != http.StatusOK {
		answer.Body.Close()
		return nil, fmt.Errorf("download %s: the server returned %s", r.URL.Redacted(), answer.Status)
	}
	return &File{ReadCloser: answer.Body, Size: answer.ContentLength}, nil
}

// bareWord reports whether file has neither a directory nor a package extension, and so may be a mistyped
// command.
func bareWord(file string) bool {
	name := strings.ToLower(file)
	for _, end := range []string{".zip", ".tar.gz", ".tgz"} {
		if strings.HasSuffix(name, end) {
			return false
		}
	}
	return !strings.ContainsAny(file, "/:") && strings.Trim(file, ".") != "" && file != "-"
}

// CheckFileName returns an error if the FILE argument is a bare word; see bareWord.
func CheckFileName(c *cobra.Command, file string) error {
	if !bareWord(file) {
		return nil
	}
	err := fmt.Errorf("%q is not the name of a package, which ends in .zip, .tar.gz or .tgz", file)
	if c.HasSubCommands() {
		err = cli.Unknown(c, file)
	}
	return cli.Usage(c, fmt.Errorf("%w; to use a file of that name, write ./%s", err, file))
}
