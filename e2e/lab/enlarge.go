package lab

import (
	"archive/zip"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
)

const fillingName = "assets/filling"

// Enlarge copies the package from to the file to, padded with size incompressible bytes. The copy is
// unsigned.
func Enlarge(from, to string, size int64) error {
	in, err := zip.OpenReader(from)
	if err != nil {
		return err
	}
	defer in.Close()
	f, err := os.Create(to)
	if err != nil {
		return err
	}
	defer f.Close()
	out := zip.NewWriter(f)
	for _, entry := range in.File {
		switch entry.Name {
		case "sha256sums":
			err = addSum(out, entry, size)
		case "sha256sums.minisig":
		default:
			err = out.Copy(entry)
		}
		if err != nil {
			return fmt.Errorf("enlarge %s: %w", entry.Name, err)
		}
	}
	return errors.Join(fill(out, size), out.Close(), f.Close())
}

// addSum copies sha256sums and adds the padding's checksum.
func addSum(out *zip.Writer, sums *zip.File, size int64) error {
	r, err := sums.Open()
	if err != nil {
		return err
	}
	defer r.Close()
	w, err := out.Create(sums.Name)
	if err != nil {
		return err
	}
	if _, err := io.Copy(w, r); err != nil {
		return err
	}
	h := sha256.New()
	if _, err := io.Copy(h, padding(size)); err != nil {
		return err
	}
	_, err = fmt.Fprintf(w, "%x  %s\n", h.Sum(nil), fillingName)
	return err
}

func fill(out *zip.Writer, size int64) error {
	w, err := out.CreateHeader(&zip.FileHeader{Name: fillingName, Method: zip.Store})
	if err != nil {
		return err
	}
	_, err = io.Copy(w, padding(size))
	return err
}

// padding returns size deterministic pseudo-random bytes.
func padding(size int64) io.Reader {
	return io.LimitReader(rand.NewChaCha8([32]byte{}), size)
}
