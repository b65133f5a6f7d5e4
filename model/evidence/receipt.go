package evidence

import (
	"bytes"
	"compress/gzip"
	"encoding/base64"
	"fmt"
	"io"
	"strings"

	"github.com/theseusd/theseus/model"
)

// Receipt is a signed receipt with the CA that verifies it, which a rotation or a restore replaces.
type Receipt struct {
	Number  int                 `json:"number"`
	Outcome model.Outcome       `json:"outcome"`
	Signed  model.SignedReceipt `json:"signed"`
	Packed  string              `json:"packed,omitempty"` // see Pack
	CA      string              `json:"ca"`               // PEM
}

// Pack takes the payload out of a receipt, and compresses it. Most hosts of a run have the same packages.
func Pack(whole model.SignedReceipt) (rest model.SignedReceipt, packed string, err error) {
	payload, err := base64.RawURLEncoding.DecodeString(whole.Payload)
	if err != nil {
		return rest, "", err
	}
	var out bytes.Buffer
	w := gzip.NewWriter(&out)
	if _, err := w.Write(payload); err != nil {
		return rest, "", err
	}
	err = w.Close()
	return model.SignedReceipt{Protected: whole.Protected, Signature: whole.Signature}, base64.StdEncoding.EncodeToString(out.Bytes()), err
}

// Unpack reverses Pack. Without packed it returns s as it is.
func Unpack(s model.SignedReceipt, packed string) (model.SignedReceipt, error) {
	if packed == "" {
		return s, nil
	}
	r, err := gzip.NewReader(base64.NewDecoder(base64.StdEncoding, strings.NewReader(packed)))
	if err != nil {
		return s, fmt.Errorf("unpack the receipt: %w", err)
	}
	payload, err := io.ReadAll(r)
	if err != nil {
		return s, fmt.Errorf("unpack the receipt: %w", err)
	}
	s.Payload = base64.RawURLEncoding.EncodeToString(payload)
	return s, nil
}
