package stage

import (
	"fmt"
	"io"
)

// Request is an upload of a package, or of part of one.
type Request struct {
	Body    io.Reader
	By      string
	Digest  string   // the client's SHA-256 of the whole package, lower-case hex; required for resuming
	Total   int64    // size of the whole package; 0 if unknown
	Part    *Part    // nil if Body is the whole package
	Exclude []string // members to leave out, by name or ID
}

// Part is the byte range [From, Until) that a body holds. From is NoBytes for an empty body, which
// finishes an upload whose bytes have all arrived.
type Part struct{ From, Until int64 }

// NoBytes is the From of a part without bytes.
const NoBytes = -1

// Outcome is the result of an upload.
type Outcome int

const (
	AlreadyStaged Outcome = iota // the same package was already staged
	NewlyStaged                  // every member has attested its own copy
	PartTaken                    // more parts are to come
)

// Gap is the error for a part that does not start where the received bytes end.
type Gap struct {
	From int64 // start of the part, or NoBytes
	Size int64 // bytes received
}

func (g *Gap) Error() string {
	if g.From == NoBytes {
		return fmt.Sprintf("Content-Range: the request is empty, which marks the end of the upload, but only %d bytes were received: continue from byte %d", g.Size, g.Size)
	}
	return fmt.Sprintf("Content-Range: the part begins at byte %d, but %d bytes were received: continue from byte %d", g.From, g.Size, g.Size)
}
