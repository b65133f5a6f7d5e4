package pack

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
)

const debControl = "Package: app\nVersion: 1:2.0~rc1\nArchitecture: all\n"

func TestBuildDebs(t *testing.T) {
	p, content := newProject(t), debWith(t, debControl, ".xz", "./usr/bin/app=x")
	for _, name := range []string{"app_1%3a2.0.deb", "app (copy).DEB"} {
		p.write("debs/"+name, content, 0o644)
	}
	p.write("debs/._app.deb", "attributes", 0o644)
	p.write("debs/Packages", "an index", 0o644)
	key, trust := p.key()
	check(t, BuildDebs(t.Context(), p.path("p.zip"), p.path("debs"), Options{Key: key}))

	facts, err := p.open("p.zip").Verify(t.Context(), trust)
	if err != nil || !slices.Equal(facts.Debs, []string{"app_1_2.0~rc1_all.deb"}) || !facts.Trusted {
		t.Fatalf("got %+v, %v", facts, err)
	}
	var copied bytes.Buffer
	store := func(_ string, r io.Reader) error { _, err := io.Copy(&copied, r); return err }
	if check(t, p.open("p.zip").CopyDebs(store)); copied.String() != content {
		t.Error("the deb was changed")
	}
	p.write("p.zip", strings.Replace(string(p.read("p.zip")), "debian-binary", "debian-BINARY", 1), 0o644)
	if err := p.open("p.zip").CopyDebs(store); err == nil {
		t.Error("copied a damaged deb")
	}
}

func TestBuildDebs_Refused(t *testing.T) {
	good := debWith(t, debControl, ".gz", "./a=x")
	for want, debs := range map[string][]string{
		"holds no .deb file":              nil,
		"it begins with":                  {"<html>404 Not Found"},
		"it is truncated":                 {good[:len(good)-10]},
		"different builds of one version": {good, debWith(t, debControl, ".gz", "./a=y")},
		"architecture is not valid":       {debWith(t, "Package: app\nVersion: 1\nArchitecture: ../x\n", ".gz", "./a=x")},
	} {
		p := newProject(t)
		for i, content := range debs {
			p.write(fmt.Sprint(i, ".deb"), content, 0o644)
		}
		err := BuildDebs(t.Context(), p.path("p.zip"), p.dir, Options{})
		if _, statErr := os.Stat(p.path("p.zip")); model.KindOf(err) != model.Refused || !strings.Contains(err.Error(), want) || statErr == nil {
			t.Errorf("got %v, want %q and no package", err, want)
		}
	}
}
