package staging

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"

	"github.com/theseusd/theseus/internal/os/durable"
	"github.com/theseusd/theseus/internal/text/textfile"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/staging/archivefile"
)

// Released is the result of checking a release's files against its published checksum list.
type Released struct {
	Signer  string   // IDs of the keys that signed the list; "" if unsigned
	Files   []string // as listed
	Missing []string // listed but absent, which is normal when only one file was downloaded
}

// SignRelease signs the checksum list at path. All listed files must be next to it and match.
func SignRelease(path string, key Key) error {
	text, err := readList(path)
	if err != nil {
		return fmt.Errorf("sign a release: %w", err)
	}
	r, err := compare(path, text)
	if err != nil {
		return err
	}
	if len(r.Missing) > 0 {
		return model.Problemf(model.NotFound, "sign a release: %s lists %s, which is not in the same directory: put it there, or list the files again with sha256sum", path, r.Missing[0])
	}
	return durable.WriteBytes(path+".minisig", 0o644, key.sign(text, Product+" release"))
}

// VerifyRelease checks the signature of the checksum list at path, and then the files next to it.
func VerifyRelease(path string, t Trust) (Released, error) {
	text, err := readList(path)
	if err != nil {
		return Released{}, fmt.Errorf("verify a release: %w", err)
	}
	signatures, err := textfile.ReadVerbatim(path+".minisig", textfile.Limit)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return Released{}, fmt.Errorf("verify a release: %w", err)
	}
	if signatures == nil && !t.AllowUnsigned {
		return Released{}, model.Problemf(model.Refused, "%[1]s is not signed (no %[1]s.minisig): put the release's published signature in the same directory; this command verifies the checksum list, SHA256SUMS: to verify a package, use `theseus package verify`", filepath.Base(path))
	}
	signer, err := t.JudgeDocument(filepath.Base(path), text, signatures)
	if err != nil {
		return Released{}, err
	}
	r, err := compare(path, text)
	if err == nil && len(r.Files) == 0 {
		err = model.Problemf(model.NotFound, "verify a release: none of the files that %s lists is in the same directory: move the list to the directory that contains those files", path)
	}
	r.Signer = signer
	return r, err
}

func readList(path string) ([]byte, error) {
	f, _, err := openRegular(path)
	if err != nil {
		return nil, err
	}
	f.Close()
	return textfile.ReadVerbatim(path, archivefile.SumsLimit)
}

// compare checks the files next to path against text, the list's content.
func compare(path string, text []byte) (r Released, err error) {
	all, err := readSums(textfile.Normalize(text))
	if err != nil {
		return r, model.Problemf(model.Refused, "%s, %v; create it with sha256sum", path, err)
	}
	for _, name := range all.names() {
		d, err := digestOf(filepath.Join(filepath.Dir(path), name))
		switch {
		case errors.Is(err, fs.ErrNotExist):
			r.Missing = append(r.Missing, name)
		case err != nil:
			return r, fmt.Errorf("compare the files of a release: %w", err)
		case d != all[name]:
			return r, model.Problemf(model.Refused, "%s does not match its checksum in %s: it was changed, or not downloaded completely; get it again", name, path)
		default:
			r.Files = append(r.Files, name)
		}
	}
	return r, nil
}

func digestOf(path string) (d archivefile.Digest, err error) {
	f, _, err := openRegular(path)
	if err != nil {
		return d, err
	}
	defer f.Close()
	h := sha256.New()
	if _, err := io.Copy(h, f); err != nil {
		return d, err
	}
	return archivefile.Digest(h.Sum(nil)), nil
}
