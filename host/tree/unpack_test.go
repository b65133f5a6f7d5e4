package tree

import (
	"archive/tar"
	"bytes"
	"errors"
	"io"
	"os"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/theseusd/theseus/model"
)

func archive(t *testing.T, entries ...tar.Header) io.Reader {
	var b bytes.Buffer
	w := tar.NewWriter(&b)
	for _, h := range entries {
		if err := w.WriteHeader(&h); err != nil {
			t.Fatal(err)
		}
	}
	w.Close()
	return &b
}

func file(name string) tar.Header { return tar.Header{Name: name, Mode: 0o644} }

func link(name, target string) tar.Header {
	return tar.Header{Name: name, Typeflag: tar.TypeSymlink, Linkname: target}
}

var layout = Layout{Paths: []string{"/opt/app"}, Links: map[string]string{"/opt/app/conf": "/etc/app"}}

func TestUnpack_Refusals(t *testing.T) {
	for _, c := range []struct {
		want    string
		entries []tar.Header
	}{
		{"leaves its tree", []tar.Header{file("../x")}},
		{"leaves its tree", []tar.Header{file("/opt/app/x")}},
		{"does not name", []tar.Header{file("opt/application")}},
		{"does not name", []tar.Header{link("opt", "/etc")}},
		{"setuid", []tar.Header{{Name: "opt/app/x", Mode: 0o4755}}},
		{"setuid", []tar.Header{{Name: "opt/app/x", Mode: 0o2755}}},
		{"a device", []tar.Header{{Name: "opt/app/x", Typeflag: tar.TypeChar}}},
		{"hard link", []tar.Header{file("opt/app/x"), {Name: "opt/app/y", Typeflag: tar.TypeLink, Linkname: "opt/app/x"}}},
		{"twice", []tar.Header{file("opt/app/x"), file("opt/app/x")}},
		{"below a file or link", []tar.Header{link("opt/app/here", "."), file("opt/app/here/x")}},
		{"outside the tree", []tar.Header{link("opt/app/x", "/etc/app")}},
		{"outside the tree", []tar.Header{link("opt/app/conf", "/etc/other")}},
		{"outside the tree", []tar.Header{link("opt/app/x", "../../../opt/app")}},
		{"outside the tree", []tar.Header{link("opt/app/here", "."), link("opt/app/x", "here/here/here/../../..")}},
		{"lacks /opt/app", nil},
	} {
		err := Unpack(t.Context(), archive(t, c.entries...), t.TempDir(), layout)
		if model.KindOf(err) != model.Refused || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%+v: got %v, want %q", c.entries, err, c.want)
		}
	}
}

func TestUnpack_Links(t *testing.T) {
	entries := archive(t, file("opt/app/lib/x"), link("opt/app/bin/x", "../lib/x"), link("opt/app/conf", "../../etc/app"))
	if err := Unpack(t.Context(), entries, t.TempDir(), layout); err != nil {
		t.Error(err)
	}
}

func TestUnpack_ReturnsDigestErrorAtEOF(t *testing.T) {
	changed := errors.New("other digest")
	r := io.MultiReader(archive(t, file("opt/app/x")), iotest.ErrReader(changed))
	if err := Unpack(t.Context(), r, t.TempDir(), layout); !errors.Is(err, changed) {
		t.Errorf("got %v", err)
	}
}

func TestUnpack_MarkerIsNotIndexed(t *testing.T) {
	dir, index := t.TempDir(), t.TempDir()+"/index"
	if err := Unpack(t.Context(), archive(t, file("opt/app/x")), dir, layout); err != nil {
		t.Fatal(err)
	}
	markerErr := os.WriteFile(dir+"/"+marker, nil, 0o444)
	_, writeErr := WriteIndex(dir, index)
	listed, readErr := os.ReadFile(index)
	changes, changesErr := Changes(dir, index)
	if err := errors.Join(writeErr, readErr, changesErr, markerErr); err != nil || len(changes) > 0 || strings.Contains(string(listed), marker) {
		t.Errorf("%v; changes %q; index:\n%s", err, changes, listed)
	}
}
