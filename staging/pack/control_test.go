package pack

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/theseusd/theseus/model/manifest"
)

func TestBuild_ReadsDebControlFiles(t *testing.T) {
	p := newProject(t)
	p.write("app.yaml", "name: app\nversion: 1:1.20\nrunning-version: v\nhealthy: h\nservices:\n"+
		"  - {name: app, unit: app, files: {/app: app_$VERSION-*.deb, /ext: ext.deb}}\n  - {name: tool, unit: tool, files: {/tool: tool.deb}}\n", 0o644)
	p.write("app_1%3a1.20-1.deb", debWith(t, "Package: app\nVersion: 1:1.20+dfsg-1\nDepends: lib (>= 2)\nDescription: é\n more\n", ".xz", "app=1"), 0o644)
	p.write("ext.deb", debWith(t, "Package: a-ext\nVersion: 3-1\n", ".gz", "ext=1"), 0o644)
	p.write("tool.deb", debWith(t, "Package: tool\nVersion: 1.19-1\n", ".zst", "tool=1"), 0o644)
	var warnings []string
	check(t, p.build("app.zip", Options{Warn: func(text string) { warnings = append(warnings, text) }}))
	proof, err := p.open("app.zip").Proof()
	check(t, err)
	m, err := manifest.Parse(proof.Manifest)
	check(t, err)
	app := m.Services[0]
	got := fmt.Sprint(app.Debs, " ", app.Debs.Own[1].Depends, " ", app.Debs.Version(app.Version), " ", app.Commands[manifest.RunningVersion])
	if want := "{[a-ext 3-1 app 1:1.20+dfsg-1] [tool 1.19-1]} lib (>= 2) 1:1.20+dfsg-1 v"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	if len(warnings) != 1 || !strings.Contains(warnings[0], "gives tool the version 1:1.20, and its files come from tool 1.19-1") {
		t.Errorf("warnings: %q", warnings)
	}
}

func TestBuild_RefusesBadDebControlFiles(t *testing.T) {
	for control, want := range map[string]string{
		"Package: app\nVersion: 1.20-2\n": "take all files from one version",
		"Package: app\n":                  "version string is empty",
		"Version: 1\n":                    "is not the name of a package",
		"no field\n":                      "not a list of control fields",
		"Package: app\nVersion: 1\nDepends: lib (>= 1\n": "the relationships of app",
	} {
		p := newProject(t, "/a: a.deb", "/b: b.deb")
		p.write("a.deb", debOf(t, "", "a=1"), 0o644)
		p.write("b.deb", debWith(t, control, "", "b=1"), 0o644)
		p.wantRefusal(want)
	}
}

func FuzzReadControl(f *testing.F) {
	f.Add(tarOf(f, "./control=Package: app\nVersion: 1\n"))
	f.Fuzz(func(t *testing.T, text string) {
		if p, err := readControl(strings.NewReader(text), ""); err == nil && (p.Name == "" || p.Version == "") {
			t.Errorf("accepted %+v", p)
		}
	})
}

func TestMatchOne_Epoch(t *testing.T) {
	for _, file := range []string{"app_1.2-1.deb", "app_1:1.2-1.deb", "app_1%3a1.2-1.deb"} {
		dir := t.TempDir()
		check(t, os.WriteFile(dir+"/"+file, nil, 0o644))
		for _, pattern := range []string{"app_1.2-*.deb", "app_1:1.2-*.deb"} {
			if _, err := matchOne(dir + "/" + pattern); err != nil {
				t.Errorf("%s: %v", file, err)
			}
		}
	}
}
