package deb

import (
	"slices"
	"strings"
	"testing"
)

// packages parses control files, written with ";" between fields and "/" between packages. Each package
// begins with its name, version and architecture.
func packages(t *testing.T, text string) (all []Package) {
	for one := range strings.SplitSeq(text, "/") {
		head, rest, _ := strings.Cut(one, ";")
		if words := strings.Fields(head); len(words) > 0 {
			p, err := ParseControl([]byte("Package: " + words[0] + "\nVersion: " + words[1] + "\nArchitecture: " + words[2] + "\n" + strings.ReplaceAll(rest, ";", "\n")))
			if err != nil || p.Check() != nil {
				t.Fatal(one, err, p.Check())
			}
			all = append(all, p)
		}
	}
	return all
}

func TestObjections_Dependencies(t *testing.T) {
	const app = "app 2.0-2 amd64;"
	for name, c := range map[string]struct{ own, along, host, want string }{
		"met":                     {app + "Depends: lib (>= 1.2)", "", "lib 1.10-1 amd64", ""},
		"missing":                 {app + "Depends: lib", "", "", "app 2.0-2 depends on lib, and the host lacks it"},
		"too old":                 {app + "Depends: lib (>= 1.2)", "", "lib 1.2~rc1-1 amd64", "the host has lib 1.2~rc1-1"},
		"too new":                 {app + "Depends: lib (<< 2)", "", "lib 1:1.0 amd64", "depends on lib (<< 2)"},
		"obsolete operator":       {app + "Depends: lib (> 1)", "", "lib 1 amd64", ""},
		"Pre-Depends":             {app + "Pre-Depends: init;Depends: lib", "", "lib 1 amd64", "depends on init"},
		"folded field":            {app + "depends: lib,; other", "", "lib 1 amd64", "depends on other"},
		"alternative":             {app + "Depends: a | lib (= 1-1)", "", "lib 1-1 amd64", ""},
		"no alternative":          {app + "Depends: a | lib (= 1-1)", "", "lib 1-2 amd64", "depends on a | lib (= 1-1)"},
		"Recommends":              {app + "Recommends: lib", "", "", ""},
		"virtual":                 {app + "Depends: mta", "", "exim 4 amd64;Provides: x, mta", ""},
		"virtual, no version":     {app + "Depends: mta (>= 1)", "", "exim 4 amd64;Provides: mta", "depends on mta"},
		"virtual with version":    {app + "Depends: mta (>= 5)", "", "exim 4 amd64;Provides: mta (= 5)", ""},
		"virtual, too old":        {app + "Depends: mta (>= 4)", "", "exim 4 amd64;Provides: mta (= 3)", "depends on mta"},
		"other architecture":      {app + "Depends: lib", "", "lib 1 i386;Multi-Arch: same", "the host has lib 1 (i386)"},
		"foreign":                 {app + "Depends: tool", "", "tool 1 i386;Multi-Arch: foreign", ""},
		"any":                     {app + "Depends: python3:any (>= 3.9)", "", "python3 3.11 i386;Multi-Arch: allowed", ""},
		"any, not allowed":        {app + "Depends: python3:any", "", "python3 3.11 amd64", "depends on python3:any"},
		"named architecture":      {app + "Depends: lib:i386", "", "lib 1 amd64/lib 1 i386", ""},
		"named, missing":          {app + "Depends: lib:i386", "", "lib 1 amd64", "depends on lib:i386"},
		"all is the host's":       {"app 2 all;Depends: lib", "", "dpkg 1 amd64/lib 1 i386", "depends on lib"},
		"all on the host":         {app + "Depends: data", "", "dpkg 1 amd64/data 1 all", ""},
		"carried":                 {app + "Depends: lib (= 2)/lib 2 amd64", "", "lib 1 amd64", ""},
		"carried, but older":      {app + "Depends: lib (>= 2)/lib 1 amd64", "", "lib 2 amd64", "depends on lib"},
		"another service's":       {app + "Depends: abi-2", "lib 2 amd64;Provides: abi-2", "", ""},
		"provided before":         {app + "Depends: abi-1/lib 2 amd64", "", "lib 1 amd64;Provides: abi-1", "depends on abi-1"},
		"sibling":                 {app + "Depends: common (= 2.0-2);Breaks: common (<< 2.0-2)", "", "common 2.0-1 all;Source: app (2.0-1)", ""},
		"sibling with code":       {app + "Depends: lib (= 2.0-2)", "", "lib 2.0-1 amd64;Source: app", "depends on lib"},
		"sibling, other upstream": {app + "Depends: common (= 2.0-2)", "", "common 1.9-1 all;Source: app", "depends on common"},
		"no sibling":              {app + "Depends: common (= 2.0-2)", "", "common 2.0-1 all", "depends on common"},
		"breaks":                  {app + "Breaks: plugin (<< 2)", "", "plugin 1 i386", "app 2.0-2 breaks plugin 1"},
		"breaks an older one":     {app + "Breaks: plugin (<< 2)", "", "plugin 2 amd64", ""},
		"breaks what it upgrades": {app + "Breaks: plugin (<< 2)/plugin 2 amd64", "", "plugin 1 amd64", ""},
		"breaks what it provides": {app + "Breaks: mta;Provides: mta", "", "app 1 amd64;Provides: mta", ""},
		"is broken":               {app, "", "libc 3 amd64;Breaks: app (<< 2.1)", "libc 3 breaks app 2.0-2"},
	} {
		got := strings.Join(Objections(packages(t, c.own), packages(t, c.along), packages(t, c.host)), "; ")
		if (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestUpstream_PartOfDebianVersion(t *testing.T) {
	for version, want := range map[string]string{"5:7.0.15-1~deb12u5": "7.0.15", "2.42.0+ds-5+b5": "2.42.0", "1.2.dfsg.1-1": "1.2",
		"2.0+really1.9-1": "1.9", "2.0.0~rc.1-1": "2.0.0-rc.1", "1:9.2p1-2": "9.2p1", "42": "42"} {
		if got := Upstream(version); !slices.Contains(got, want) {
			t.Errorf("%s: got %q, want %s", version, got, want)
		}
	}
}

func FuzzControl(f *testing.F) {
	f.Add("Package: a\nVersion: 1:2-3\nDepends: b:any (> 1) | c:i386,\n a\nBreaks: d\nProvides: b (= 2)\nDescription: x\n .\n y\n")
	f.Fuzz(func(t *testing.T, text string) {
		p, err := ParseControl([]byte(text))
		if err != nil || p.Check() != nil {
			return
		}
		other := p
		other.Name += "2"
		for _, objection := range Objections([]Package{p}, nil, []Package{other}) {
			if !strings.Contains(objection, p.String()) {
				t.Errorf("%q does not name %s", objection, p)
			}
		}
	})
}
