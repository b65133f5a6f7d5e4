package access

import (
	"encoding/base64"
	"net/http"
	"testing"
)

// Each secret has exactly one valid encoding, so that alternative encodings give no extra guesses.
func FuzzLoginToken(f *testing.F) {
	good := newSecret()
	f.Add("Bearer " + good)
	f.Add("bearer  " + good + " ")
	f.Add("Basic " + good)
	f.Add("Bearer " + good[:20] + "\n" + good[20:])
	f.Fuzz(func(t *testing.T, header string) {
		secret, came := bearer(&http.Request{Header: http.Header{"Authorization": {header}}})
		if !came || !tokenShaped(secret) {
			return
		}
		raw, err := base64.RawURLEncoding.DecodeString(secret)
		if err != nil || len(raw) != tokenSize || base64.RawURLEncoding.EncodeToString(raw) != secret {
			t.Errorf("%q is taken for a token: %d bytes, %v", secret, len(raw), err)
		}
	})
}
