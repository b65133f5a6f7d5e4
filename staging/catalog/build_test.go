package catalog

import (
	"context"
	"errors"
	"io"
	"log"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/release"
	"github.com/theseusd/theseus/staging"
	"github.com/theseusd/theseus/staging/archivefile"
)

func quiet() *log.Logger { return log.New(io.Discard, "", 0) }

func TestBuild_ListsPackages(t *testing.T) {
	s := newFixture(t)
	s.put("README", "not a package")
	s.put(".theseus.zip", "nor this")
	items := s.build()
	got := map[string]string{}
	for _, it := range items {
		info, err := os.Stat(filepath.Join(s.dir, it.File))
		if err != nil || info.Size() != it.Size || len(it.Platforms) != 1 || it.Platforms[0] != "linux/amd64" {
			t.Errorf("%+v: %v", it, err)
		}
		got[it.Reference()] = it.Channel
	}
	want := map[string]string{"theseus-1.0.0": "stable", "theseus-1.1.0": "stable", "theseus-1.2.0-rc.1": "testing"}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
	if diff := cmp.Diff(items, s.open(s.dir).Items()); diff != "" {
		t.Errorf("items (-built +read):\n%s", diff)
	}
}

// Listing a large tar.gz takes a minute, so it must stop when the context is cancelled.
func TestVerify_TarGzCancellation(t *testing.T) {
	s := newFixture(t)
	path := filepath.Join(s.dir, "theseus-1.3.0.tar.gz")
	bin := filepath.Join(t.TempDir(), "theseusd")
	check(t, os.WriteFile(bin, []byte(release.StampText("theseusd", "1.3.0")), 0o755))
	check(t, staging.BuildFile(path, staging.Recipe{Version: "1.3.0", Bins: map[string]string{"linux/amd64": filepath.Dir(bin)}, Key: s.key, Format: archivefile.TarGz}))
	f, size, err := directory(s.dir).file(filepath.Base(path))
	check(t, err)
	defer f.Close()
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := verify(ctx, f, size, s.trust); !errors.Is(err, context.Canceled) {
		t.Errorf("got %v", err)
	}
}

func TestBuild_KeepsManualEdits(t *testing.T) {
	s := newFixture(t)
	text := strings.Replace(s.text(indexName), "channel: stable", "channel: lts\n    description: 'kept: for long'", 1) // edits the item for 1.1.0
	s.put(indexName, text)                                                                                              // not signed again
	s.pack("theseus-1.3.0.zip", "1.3.0", s.key)
	s.build()
	c := s.open(s.dir)
	if it := s.find(c, "theseus-lts"); it.Version != "1.1.0" || it.Description != "kept: for long" {
		t.Errorf("got %+v", it)
	}
	if it := s.find(c, "theseus"); it.Version != "1.3.0" {
		t.Errorf("got %+v", it)
	}
	s.pack("theseus-1.1.0.zip", "1.1.1", s.key) // the edits applied to the old digest
	s.build()
	if _, err := s.open(s.dir).Find("theseus-lts"); model.KindOf(err) != model.NotFound {
		t.Errorf("got %v", err)
	}
}

func TestBuild_InvalidInput(t *testing.T) {
	for name, c := range map[string]struct {
		corrupt func(s *fixture)
		kind    model.Kind
		word    string
	}{
		"not a package":     {func(s *fixture) { s.put("theseus-9.zip", "hello") }, model.Malformed, "theseus-9.zip: "},
		"unsigned package":  {func(s *fixture) { s.pack("theseus-9.zip", "9.0.0", nil) }, model.Refused, "theseus-9.zip: "},
		"untrusted signer":  {func(s *fixture) { s.pack("theseus-9.zip", "9.0.0", newKey(s.T)) }, model.Refused, "theseus-9.zip: "},
		"a version twice":   {func(s *fixture) { s.pack("again.zip", "1.1.0", s.key) }, model.Refused, "again.zip"},
		"invalid file name": {func(s *fixture) { s.pack("theseus 9.zip", "9.0.0", s.key) }, model.Refused, "theseus 9.zip: file"},
		"a broken index":    {func(s *fixture) { s.put(indexName, "items: [") }, model.Refused, "repair the existing catalog.yaml"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newFixture(t)
			c.corrupt(s)
			index, sig := s.text(indexName), s.text(signatureName)
			_, err := Build(t.Context(), s.dir, s.trust, s.key)
			wantProblem(t, err, c.kind, "build the catalog "+s.dir, c.word)
			if s.text(indexName) != index || s.text(signatureName) != sig {
				t.Error("a failed build changed the index")
			}
		})
	}
	_, err := Build(t.Context(), t.TempDir(), staging.Trust{AllowUnsigned: true}, nil)
	wantProblem(t, err, model.NotFound, "contains no package")
	_, err = Build(t.Context(), filepath.Join(t.TempDir(), "gone"), staging.Trust{AllowUnsigned: true}, nil)
	if err == nil {
		t.Error("Build succeeded on a missing directory")
	}
}

func TestBuild_WithoutKey(t *testing.T) {
	s := newFixture(t)
	_, err := Build(t.Context(), s.dir, staging.Trust{AllowUnsigned: true}, nil)
	check(t, err)
	if _, err := os.Stat(filepath.Join(s.dir, signatureName)); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the old signature was not removed: %v", err)
	}
	in, err := Open(t.Context(), s.dir, staging.Trust{AllowUnsigned: true})
	if err != nil || in.Signer != "" {
		t.Errorf("signer %q, %v", in.Signer, err)
	}
}
