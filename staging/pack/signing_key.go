package pack

import (
	"bytes"
	"fmt"

	"github.com/theseusd/theseus/internal/text/lazyregexp"
	"github.com/theseusd/theseus/internal/text/textfile"
)

// A private key of minisign is 158 bytes in base64. It begins with its three algorithms: Ed, then Sc if it is
// encrypted and otherwise two zeros, then B2.
const keyLength = 212

var (
	keyPrefixes = []string{"RWRTY0Iy", "RWQAAEIy"}
	keyPattern  = lazyregexp.New(`^[A-Za-z0-9+/]{211}=`)
)

// keyFinder looks for a signing key anywhere in a file that it gets in chunks.
type keyFinder struct{ tail []byte }

// found reports whether a key ends in the next chunk.
func (f *keyFinder) found(chunk []byte) bool {
	if f.tail == nil && len(chunk) <= 8*keyLength { // staging.LoadKey also reads a key in UTF-16
		chunk = textfile.Normalize(chunk)
	}
	seam := append(f.tail, chunk[:min(len(chunk), keyLength)]...)
	f.tail = bytes.Clone(chunk[max(len(chunk)-keyLength, 0):])
	return hasKey(seam) || hasKey(chunk)
}

func hasKey(text []byte) bool {
	for _, prefix := range keyPrefixes {
		for rest := text; ; {
			i := bytes.Index(rest, []byte(prefix))
			if i < 0 {
				break
			}
			if keyPattern.Match(rest[i:]) {
				return true
			}
			rest = rest[i+len(prefix):]
		}
	}
	return false
}

func errHoldsKey(what string) error {
	return fmt.Errorf("%s holds a private signing key, with which its readers could sign packages: keep the key "+
		"outside the package's sources; if an earlier package has shipped it, replace it as docs/keys.md describes", what)
}
