package e2e

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"net/http"
	"os"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
)

// tarGzPackage returns a tar.gz package of b with a .zip name. It is unsigned if by is "".
func tarGzPackage(t *testing.T, b lab.Build, by string) (path string) {
	t.Helper()
	bin, with := daemonOnly(t, b), cli(t)
	args := []string{"package", "build", "--version", b.Version, "--bin", lab.Platform() + "=" + bin, "--format", "tar.gz"}
	if by != "" {
		args = append(args, "--key", key(t, by))
	}
	return must[string](t)(builder.Once("packages/tarred-"+b.Version+"-by-"+by+".zip", func(path string) error {
		_, err := lab.Output(t.Context(), "", nil, with, append(args, "-o", path)...)
		return err
	}))
}

// badTars returns invalid uploads that begin like a tar.gz.
func badTars(t *testing.T) []upload {
	t.Helper()
	whole := must[[]byte](t)(os.ReadFile(tarGzPackage(t, v110, "")))
	send := func(name string, body []byte, status int) upload {
		return upload{name, bytes.NewReader(body), int64(len(body)), status}
	}
	return []upload{
		send("a truncated tar.gz", whole[:len(whole)/2], http.StatusBadRequest),
		send("a tar.gz with something after it", append(bytes.Clone(whole), "more"...), http.StatusBadRequest),
		send("a gzip file of something else", gzipped(t, []byte("hello")), http.StatusBadRequest),
		send("a hard link in a tar.gz", gzipped(t, tarOf(t, tar.Header{Name: "hard", Typeflag: tar.TypeLink, Linkname: "/etc/passwd"})),
			http.StatusUnprocessableEntity),
		send("a tar.gz of too high a ratio", gzipped(t, tarOf(t, tar.Header{Name: "zeros", Size: 32 << 20})),
			http.StatusRequestEntityTooLarge),
	}
}

// tarOf is a tar file with one file, of zeros.
func tarOf(t *testing.T, h tar.Header) []byte {
	t.Helper()
	var out bytes.Buffer
	w := tar.NewWriter(&out)
	check(t, w.WriteHeader(&h))
	must[int](t)(w.Write(make([]byte, h.Size)))
	check(t, w.Close())
	return out.Bytes()
}

func gzipped(t *testing.T, body []byte) []byte {
	t.Helper()
	var out bytes.Buffer
	w := gzip.NewWriter(&out)
	must[int](t)(w.Write(body))
	check(t, w.Close())
	return out.Bytes()
}
