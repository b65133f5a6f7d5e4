package main

import (
	"errors"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

const passed = `{"Action":"pass","Package":"p","Test":"TestA"}
`

// runOneGroup runs one group that prints events, uses 90 s of CPU and exits with 0.
func runOneGroup(events string, list []byte, w io.Writer) error {
	return run([]string{"unit"}, list, false, func(_ string, out io.Writer) (time.Duration, error) {
		_, err := io.WriteString(out, events)
		return 90 * time.Second, err
	}, w)
}

func TestRun_ListsFailuresOfAllGroups(t *testing.T) {
	output := map[string]string{
		"lint": "a.go:1:1: unused function\n",
		"unit": passed + `{"Action":"fail","Package":"p","Test":"TestB"}`,
		"good": passed,
		"e2e":  passed + `{"Action":"fail","Package":"e","Test":"TestC"}`,
	}
	err := run([]string{"lint,unit,good", "e2e"}, nil, false, func(group string, out io.Writer) (time.Duration, error) {
		if _, err := io.WriteString(out, output[group]); err != nil || group == "good" {
			return 0, err
		}
		return 0, errors.New("exit status 2")
	}, t.Output())
	want := "lint: exit status 2\n  a.go:1:1: unused function\nunit: p TestB failed\ne2e: e TestC failed"
	if err == nil || err.Error() != want {
		t.Errorf("got %v, want %q", err, want)
	}
}

func TestRun_Failures(t *testing.T) {
	for _, row := range []struct{ name, events, list, want string }{
		{"all passed", passed, "", ""},
		{"a failed test", passed + `{"Action":"fail","Package":"p","Test":"TestB"}`, "", "p TestB failed"},
		{"a failed build", passed + `{"Action":"build-fail","ImportPath":"p"}`, "", "p failed"},
		{"a skip", passed + `{"Action":"skip","Package":"p","Test":"TestB"}`, "", "p TestB was skipped"},
		{"a skip on the list", passed + `{"Action":"skip","Package":"p","Test":"TestB"}`, "# why\np TestB needs a printer\n", ""},
		{"another skip than on the list", passed + `{"Action":"skip","Package":"p","Test":"TestB/x"}`, "p TestB needs a printer\n", "p TestB/x was skipped"},
		{"a skip without a reason", passed, "p TestB\n", "want package, test and reason"},
		{"a package without tests", passed + `{"Action":"skip","Package":"q"}`, "", ""},
		{"a test that never ended", passed + `{"Action":"output","Package":"p","Test":"TestB","Output":"=== RUN"}`, "", "p TestB did not end"},
		{"no test matched", `{"Action":"pass","Package":"p"}`, "", "no test passed"},
	} {
		t.Run(row.name, func(t *testing.T) {
			err := runOneGroup(row.events, []byte(row.list), t.Output())
			if row.want == "" && err != nil || row.want != "" && (err == nil || !strings.Contains(err.Error(), row.want)) {
				t.Errorf("got %v, want %q", err, row.want)
			}
		})
	}
}

func TestRun_ShowsFailedOutput(t *testing.T) {
	var out strings.Builder
	runOneGroup(`{"Action":"output","Package":"p","Test":"TestB","Output":"it broke\n"}
{"Action":"fail","Package":"p","Test":"TestB"}`, nil, &out)
	if !strings.Contains(out.String(), "it broke\n") {
		t.Errorf("got %q", out.String())
	}
}

func TestRun_RepeatsFailureMessages(t *testing.T) {
	err := runOneGroup(`{"Action":"output","Package":"p","Test":"TestB","Output":"a long log\n"}
{"Action":"output","Package":"p","Test":"TestB","Output":"    b_test.go:7: it broke\n"}
{"Action":"output","Package":"p","Test":"TestB","Output":"        in this way\n"}
{"Action":"output","Package":"p","Test":"TestB","Output":"    another long log\n"}
{"Action":"output","Package":"p","Test":"TestB","Output":"        with an indented line\n"}
{"Action":"fail","Package":"p","Test":"TestB"}`, nil, t.Output())
	if want := "unit: p TestB failed\n  b_test.go:7: it broke\n    in this way\nno test passed"; err == nil || err.Error() != want {
		t.Errorf("got %v, want %q", err, want)
	}
}

func TestRun_ShowsCPUTime(t *testing.T) {
	var out strings.Builder
	runOneGroup(passed, nil, &out)
	if want := ", 1m30s of CPU, 1 tests passed\n"; !strings.HasSuffix(out.String(), want) {
		t.Errorf("got %q, want it to end with %q", out.String(), want)
	}
}

func TestRun_ShowsCPUTimeOfPackages(t *testing.T) {
	const times = `{"Action":"output","Package":"p","Output":"CPU of the shell, and of the test: 0m0.000000s 0m0.010000s\n"}
{"Action":"output","Package":"p","Output":"1m2.500000s 0m3.000000s\n"}
`
	const cached = `{"Action":"output","Package":"p","Output":"ok  \tp\t(cached)\n"}
`
	for events, want := range map[string]string{times: "pass  p  7.0s, 65.5s of CPU\n", times + cached: "pass  p  7.0s\n"} {
		var out strings.Builder
		runOneGroup(passed+events+`{"Action":"pass","Package":"p","Elapsed":7}`, nil, &out)
		if !strings.HasPrefix(out.String(), want) {
			t.Errorf("got %q, want %q", out.String(), want)
		}
	}
}

func TestRun_ListsSlowestTests(t *testing.T) {
	var out strings.Builder
	runOneGroup(`{"Action":"pass","Package":"p","Test":"TestQuick","Elapsed":1}
{"Action":"pass","Package":"p","Test":"TestLong","Elapsed":30}
{"Action":"pass","Package":"p","Test":"TestLonger","Elapsed":60}
{"Action":"pass","Package":"p","Test":"TestLonger/part","Elapsed":59}`, nil, &out)
	const asTheyEnd = "pass  p TestLong  30s\npass  p TestLonger  60s\n"
	if want := asTheyEnd + "   60 s  p TestLonger\n   30 s  p TestLong\n"; !strings.HasPrefix(out.String(), want+"ok") {
		t.Errorf("got %q, want %q", out.String(), want)
	}
}

func TestRun_Partial(t *testing.T) {
	for _, row := range []struct {
		reason          string
		partial, passes bool
	}{{"needs root", true, true}, {"needs root", false, false}, {"it is flaky", true, false}} {
		var summary strings.Builder
		err := run([]string{"unit"}, nil, row.partial, func(_ string, out io.Writer) (time.Duration, error) {
			_, err := io.WriteString(out, passed+`{"Action":"output","Package":"p","Test":"TestB","Output":"    b_test.go:7: `+row.reason+`\n"}
{"Action":"skip","Package":"p","Test":"TestB"}`)
			return 0, err
		}, &summary)
		if named := strings.Contains(summary.String(), "left out of p (needs root): TestB"); (err == nil) != row.passes || named != row.passes {
			t.Errorf("%+v: %v\n%s", row, err, &summary)
		}
	}
}

func TestRun_ShowsProgressWhenQuiet(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out strings.Builder
		err := run([]string{"unit"}, nil, false, func(_ string, out io.Writer) (time.Duration, error) {
			time.Sleep(9 * time.Second)
			_, err := io.WriteString(out, passed+"a line\n")
			time.Sleep(25 * time.Second)
			return 0, err
		}, &out)
		want := "a line\n....  19s: 1 tests have passed; running unit\n....  29s: 1 tests have passed; running unit\nok "
		if err != nil || !strings.HasPrefix(out.String(), want) {
			t.Errorf("got %q and %v, want %q", out.String(), err, want)
		}
	})
}
