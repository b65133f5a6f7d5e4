package main

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

func TestMain(m *testing.M) {
	serveSandbox()
	m.Run()
}

func TestRun_Sample(t *testing.T) {
	o := options{root: t.TempDir(), targets: []target{{"sample", []suite{{dir: "sample"}}}}, only: regexp.MustCompile(""), workers: 2}
	check(os.CopyFS(o.root, os.DirFS("testdata")))
	write := func(name, text string) { check(writeFile(filepath.Join(o.root, name), []byte(text))) }
	wantErrors := func(wants ...string) string {
		t.Helper()
		var out strings.Builder
		err := run(t.Context(), o, &out)
		for _, want := range wants {
			if err == nil || !strings.Contains(err.Error(), want) {
				t.Fatalf("error %v, want %q\n%s", err, want, &out)
			}
		}
		return out.String()
	}
	write("go.mod", "module example\ngo 1.26\n")
	write("sample.txt", "sample.go implies: {drop !}a\n")
	wantErrors("has no reason")

	write("sample.txt", "sample.go implies: {drop !}a\nsample.go full: n {>= to >} limit\n\ta reason\n")
	const want = `testing 11 of 11 mutants
sample/sample.go:8: not reached:	sample.go positive: *p {> to >=} 0
sample/sample.go:10: survived:	sample.go implies: !a {|| to &&} b
sample/sample.go:14: not reached:	sample.go untested: s + "x" {== to !=} "x"
stale entry: sample/sample.go full: n {>= to >} limit

mutants  failed  timed out  survived  not reached   killed
     11       7          0         2            2   63.6 %  sample
     11       7          0         2            2   63.6 %  total
`
	if diff := cmp.Diff(want, wantErrors("less than 90 %", "unlisted survivors: 3", "stale entries: 1")); diff != "" {
		t.Error(diff)
	}

	o.survivors = true
	write("sample/broken_test.go", "package sample\nimport \"testing\"\nfunc TestBroken(t *testing.T) { t.Fail() }\n")
	if got := wantErrors("fails without a mutant"); got != "testing 4 of 11 mutants\n" {
		t.Errorf("the rerun of survivors printed %q", got)
	}
}

func TestJudge_BusyMachine(t *testing.T) {
	pass, fail := outcome{Passed: true}, outcome{}
	spin, hang := outcome{Cost: cost{CPU: time.Hour}}, outcome{Cost: cost{Wall: time.Hour}}
	slow := outcome{Passed: true, Cost: cost{Wall: 50 * time.Second}}
	for name, c := range map[string]struct {
		runs []outcome // with the mutant, without it, and with it again
		want verdict
	}{
		"fails twice":              {[]outcome{fail, pass, fail}, failed},
		"fails once":               {[]outcome{fail, pass, pass, pass}, survived},
		"fails without the mutant": {[]outcome{fail, fail, pass}, survived},
		"endless loop":             {[]outcome{spin, pass}, timedOut},
		"deadlock":                 {[]outcome{hang, pass}, timedOut},
		"slow without the mutant":  {[]outcome{hang, slow, pass}, survived},
	} {
		got, err := judge(&mutant{tests: []*test{{name: "TestOne"}}}, "", func(job) (next outcome, _ error) {
			next, c.runs = c.runs[0], c.runs[1:]
			return next, nil
		})
		if err != nil || got.Verdict != c.want || len(c.runs) > 0 {
			t.Errorf("%s: %q, %v, with %d runs left; want %q", name, got.Verdict, err, len(c.runs), c.want)
		}
	}
}
