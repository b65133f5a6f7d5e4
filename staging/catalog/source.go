package catalog

import (
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/theseusd/theseus/model"
)

// source is the location of a catalog's files.
type source interface {
	// open opens a file at the offset from, provided that the file still has the given tag. An empty tag
	// means unknown. open returns NotFound for a missing file, and Unavailable if a retry may help.
	open(ctx context.Context, file string, from int64, tag string) (*stream, error)

	// String returns the location for display, without a password.
	fmt.Stringer
}

// stream is a file being read. Read returns Unavailable for an interruption that a retry may
// overcome.
type stream struct {
	io.ReadCloser
	from int64  // offset of the first byte: as requested, or 0
	size int64  // of the whole file; -1 if unknown
	tag  string // changes when the file does; "" if unknown
}

// CheckLocation checks the syntax of a catalog's location, without accessing it.
func CheckLocation(where string) error {
	_, err := locate(where)
	return err
}

// locate returns the source for a directory or a URL.
func locate(where string) (source, error) {
	scheme, _, address := strings.Cut(where, "://")
	switch {
	case where == "":
		return nil, model.Problemf(model.Malformed, "open the catalog: no location given; name a directory or an http(s) address")
	case !address:
		return directory(where), nil
	case strings.EqualFold(scheme, "http") || strings.EqualFold(scheme, "https"):
		return newWeb(where)
	}
	return nil, model.Problemf(model.Malformed, "open the catalog %s: a catalog is a directory, or an address that begins with http:// or https://", where)
}
