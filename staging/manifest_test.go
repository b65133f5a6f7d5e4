package staging

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/staging/archivefile"
)

func TestManifest_OptionalVPrefix(t *testing.T) {
	for _, version := range []string{"1.1.0", "v1.1.0", `"1.1.0"`} {
		got, err := parseManifest([]byte("# a release\nplatforms:\n- linux/arm64\n- linux/amd64\nversion: " + version + "\nname: theseus\n"))
		want := Manifest{Name: Product, Version: "1.1.0", Platforms: []string{"linux/amd64", "linux/arm64"}}
		if diff := cmp.Diff(want, got); err != nil || diff != "" {
			t.Errorf("%s: %v\n%s", version, err, diff)
		}
	}
}

// ruledManifest has every rule, in the order that Manifest.format uses.
const ruledManifest = goodManifest + `reachable:
  from: 2.9.5
  skips: ["3.3", "3.4"]
requires:
  memory: 16GiB
  disk: 1536MiB
  backup: 24h
  companions:
    mke: ">= 3.4, < 3.6"
  settings:
    content-trust: "off"
    "note": 'a "quoted" word, and a \\'
`

func ruled(version string) string { return strings.Replace(ruledManifest, "1.1.0", version, 1) }

func TestManifest_RulesRoundTrip(t *testing.T) {
	want := &model.Rules{Lowest: "2.9.5", Skips: []string{"3.3", "3.4"}, Memory: 16 << 30, Disk: 1536 << 20, Backup: 24 * time.Hour,
		Companions: map[string]string{"mke": ">= 3.4, < 3.6"}, Settings: map[string]string{"content-trust": "off", "note": `a "quoted" word, and a \\`}}
	m, err := parseManifest([]byte(ruled("3.6.0")))
	if diff := cmp.Diff(want, m.Rules); err != nil || diff != "" {
		t.Fatalf("%v\n%s", err, diff)
	}
	again, err := parseManifest(m.format())
	if diff := cmp.Diff(m, again); err != nil || diff != "" {
		t.Errorf("%v\n%s\n%s", err, diff, m.format())
	}
	short, err := parseManifest([]byte("version: 3.11.0\nname: theseus\nplatforms: [linux/amd64]\nreachable: {from: v2.9.5, skips: [3.4, 3.10]}\n" +
		"requires: {memory: 16 GiB, backup: 90m, settings: {content-trust: off}}\n"))
	want = &model.Rules{Lowest: "2.9.5", Skips: []string{"3.10", "3.4"}, Memory: 16 << 30, Backup: 90 * time.Minute, Settings: map[string]string{"content-trust": "off"}}
	if diff := cmp.Diff(want, short.Rules); err != nil || diff != "" {
		t.Errorf("%v\n%s", err, diff)
	}
}

func TestManifest_ErrorsNameField(t *testing.T) {
	rows := []struct{ what, text, names string }{
		{"empty", "", "mapping of fields"},
		{"a comment only", "# nothing\n", "mapping of fields"},
		{"a string", "theseus 1.1.0", "mapping of fields"},
		{"a list", "- name: theseus\n", "mapping of fields"},
		{"invalid YAML", "name: [theseus", "not YAML"},
		{"two documents", goodManifest + "---\n" + goodManifest, "more than one document"},
		{"no name", "version: 1.1.0\nplatforms: [linux/amd64]\n", `"name"`},
		{"another name", "name: Theseus\nversion: 1.1.0\nplatforms: [linux/amd64]\n", `"name"`},
		{"a name that is a list", "name: [theseus]\nversion: 1.1.0\nplatforms: [linux/amd64]\n", `line 1, field "name"`},
		{"no version", "name: theseus\nplatforms: [linux/amd64]\n", `"version"`},
		{"an empty version", "name: theseus\nversion:\nplatforms: [linux/amd64]\n", `line 2, field "version"`},
		{"a version of two numbers", "name: theseus\nversion: 1.1\nplatforms: [linux/amd64]\n", `"version": "1.1"`},
		{"a version with a leading zero", "name: theseus\nversion: 1.01.0\nplatforms: [linux/amd64]\n", `"version"`},
		{"a version that overflows", "name: theseus\nversion: 1.1." + strings.Repeat("9", 19) + "\nplatforms: [linux/amd64]\n", `"version"`},
		{"a version with something after it", "name: theseus\nversion: \"1.1.0\\n\"\nplatforms: [linux/amd64]\n", `"version"`},
		{"a version map", "name: theseus\nversion: {major: 1}\nplatforms: [linux/amd64]\n", `line 2, field "version"`},
		{"no platforms", "name: theseus\nversion: 1.1.0\n", `"platforms"`},
		{"empty platforms", "name: theseus\nversion: 1.1.0\nplatforms: []\n", `"platforms"`},
		{"platforms as a string", "name: theseus\nversion: 1.1.0\nplatforms: linux/amd64\n", `line 3, field "platforms"`},
		{"nested platform lists", "name: theseus\nversion: 1.1.0\nplatforms: [[linux, amd64]]\n", `"platforms": item 1`},
		{"a platform of one word", "name: theseus\nversion: 1.1.0\nplatforms: [linux]\n", `"platforms": "linux"`},
		{"path traversal in a platform", "name: theseus\nversion: 1.1.0\nplatforms: [../..]\n", `"platforms": "../.."`},
		{"a platform twice", "name: theseus\nversion: 1.1.0\nplatforms: [linux/amd64, linux/amd64]\n", `"platforms": "linux/amd64" appears twice`},
		{"an unknown field", goodManifest + "min_version: 1.0.0\n", `line 4, field "min_version"`},
		{"a field in capitals", "Name: theseus\nversion: 1.1.0\nplatforms: [linux/amd64]\n", `line 1, field "Name"`},
		{"a field twice", goodManifest + "version: 1.2.0\n", `line 4, field "version"`},
		{"a YAML alias", "name: &a theseus\nversion: *a\nplatforms: [linux/amd64]\n", `line 2, field "version"`},
		{"reachable without fields", goodManifest + "reachable:\n", `line 4, field "reachable": it must be a mapping of fields`},
		{"requires that is empty", goodManifest + "requires: {}\n", `line 4, field "requires"`},
		{"requires as a string", goodManifest + "requires: much\n", `line 4, field "requires"`},
		{"a group twice", goodManifest + "requires: {disk: 1GiB}\nrequires: {disk: 2GiB}\n", `line 5, field "requires": it appears twice`},
		{"a field of a group twice", goodManifest + "requires:\n  disk: 1GiB\n  disk: 2GiB\n", `line 6, field "requires.disk": it appears twice`},
		{"an unknown field in a group", goodManifest + "requires:\n  cpu: 4\n", `line 5, field "requires.cpu": unknown to this version`},
		{"another group's field", goodManifest + "reachable:\n  disk: 1GiB\n", `line 5, field "reachable.disk": unknown to this version`},
		{"a group under the wrong parent", goodManifest + "reachable:\n  settings: {a: b}\n", `field "reachable.settings": unknown to this version`},
		{"a path as a field", goodManifest + "reachable.from: 1.0.0\n", `field "reachable.from": unknown to this version`},
		{"a path of a group as a field", goodManifest + "requires.settings: {a: b}\n", `field "requires.settings": unknown to this version`},
		{"from is not a version", goodManifest + "reachable: {from: 1.0}\n", `line 4, field "reachable.from": "1.0" is not`},
		{"from equals the version", goodManifest + "reachable: {from: 1.1.0}\n", `field "reachable.from": no member that runs 1.1.0 or later`},
		{"from exceeds the version", goodManifest + "reachable: {from: 1.2.0}\n", `"reachable.from"`},
		{"skips as a string", goodManifest + "reachable: {skips: 0.3}\n", `"reachable.skips": it must be a list, such as [3.3, 3.4]`},
		{"empty skips", goodManifest + "reachable: {skips: []}\n", `"reachable.skips": it is empty`},
		{"a skip from a version", goodManifest + "reachable: {skips: [0.3.1]}\n", `"reachable.skips": "0.3.1" is not a release line`},
		{"a skip from a wild card", goodManifest + "reachable: {skips: [0.x]}\n", `"reachable.skips": "0.x"`},
		{"a skip from a major version", goodManifest + "reachable: {skips: [0]}\n", `"reachable.skips": "0"`},
		{"a skip twice", goodManifest + "reachable: {skips: [0.3, 0.3]}\n", `"reachable.skips": "0.3" appears twice`},
		{"a skip from its own line", goodManifest + "reachable: {skips: [1.1]}\n", `"reachable.skips": an upgrade from 1.1`},
		{"a skip from a later line", goodManifest + "reachable: {skips: [1.2]}\n", `"reachable.skips": an upgrade from 1.2`},
		{"memory without a unit", goodManifest + "requires: {memory: 16}\n", `line 4, field "requires.memory": it must be a size such as 16GiB`},
		{"memory in another unit", goodManifest + "requires: {memory: 16GB}\n", `"requires.memory"`},
		{"memory that is negative", goodManifest + "requires: {memory: -1GiB}\n", `"requires.memory"`},
		{"zero memory", goodManifest + "requires: {memory: 0GiB}\n", `"requires.memory"`},
		{"memory that overflows", goodManifest + "requires: {memory: 8388608TiB}\n", `"requires.memory"`},
		{"memory in a list", goodManifest + "requires: {memory: [1GiB]}\n", `"requires.memory"`},
		{"a fractional disk size", goodManifest + "requires: {disk: 1.5GiB}\n", `"requires.disk"`},
		{"a backup age in days", goodManifest + "requires: {backup: 1d}\n", `"requires.backup": it must be a duration such as 24h`},
		{"a zero backup age", goodManifest + "requires: {backup: 0s}\n", `"requires.backup"`},
		{"a backup of less than a second", goodManifest + "requires: {backup: 1ms}\n", `"requires.backup"`},
		{"companions in a list", goodManifest + "requires: {companions: [mke]}\n", `"requires.companions": it must be a mapping of fields`},
		{"an invalid companion constraint", goodManifest + "requires:\n  companions:\n    mke: new\n", `line 6, field "requires.companions.mke": "new" is not a version constraint`},
		{"a companion without versions", goodManifest + "requires: {companions: {mke: }}\n", `"requires.companions.mke": expected a non-empty string`},
		{"a companion without a name", goodManifest + "requires: {companions: {\"\": \"> 1\"}}\n", `a name is made of`},
		{"a merge key in companions", goodManifest + "requires: {companions: {<<: {a: \"> 1\"}}}\n", `a name is made of`},
		{"a setting of two lines", goodManifest + "requires: {settings: {a: \"b\\nc\"}}\n", `"requires.settings.a": it must be one line`},
		{"a setting that is a list", goodManifest + "requires: {settings: {a: [b]}}\n", `"requires.settings.a": expected a non-empty string`},
		{"a long setting", goodManifest + "requires: {settings: {a: " + strings.Repeat("b", 129) + "}}\n", `"requires.settings.a"`},
		{"a YAML alias in settings", goodManifest + "requires: {settings: {a: &b c, d: *b}}\n", `"requires.settings.d"`},
		{"a merge key", "<<: {name: theseus}\nversion: 1.1.0\nplatforms: [linux/amd64]\n", `line 1, field "<<"`},
	}
	for _, r := range rows {
		t.Run(r.what, func(t *testing.T) {
			_, err := parseManifest([]byte(r.text))
			checkProblem(t, err, model.Refused, archivefile.ManifestName, r.names)
		})
	}
}
