package shell

import (
	"os/exec"
	"testing"
)

// In each line, `false` stands for a dump that fails. The real shells say whether the line hides that.
func TestHiddenFailure_AgreesWithShells(t *testing.T) {
	for line, want := range map[string]error{
		"false":                                     nil,
		"false\ntrue":                               nil,
		"cd / && false && true":                     nil,
		"false && true || exit 1\ntrue":             nil,
		"[ -d / ] && false\ntrue":                   nil,
		"(false && true); true":                     nil,
		"false & wait $!":                           nil,
		"x=$(false); true":                          nil,
		"false 'a | b'; true":                       nil,
		"set +e; false; code=$?; exit $code":        nil,
		"sh -ec 'false; true'":                      nil,
		"bash -o pipefail -c 'false | cat'":         nil,
		"bash -euo pipefail -c 'false | cat; true'": nil,
		"bash -c 'set -eo pipefail; false | cat'":   nil,
		"case a in a | b) false ;; esac":            nil,

		"false | cat":                               ErrPipe,
		"false|cat # pipefail":                      ErrPipe,
		"x=$(false | cat)":                          ErrPipe,
		"cat <<END\n`false | cat`\nEND":             ErrPipe,
		"f() { false | cat; }; f":                   ErrPipe,
		"eval 'false | cat'":                        ErrPipe,
		`env A=b /bin/sh -c "false \"$A\" | cat"`:   ErrPipe,
		"flock /dev/null -c 'false | cat'":          ErrPipe,
		"sh <<END\nfalse | cat\nEND":                ErrPipe,
		"bash -o pipefail -c false | cat":           ErrPipe,
		`bash -o pipefail -c 'sh -c "false | cat"'`: ErrPipe,
		"sh -c 'false; true'":                       errList,
		"bash -o pipefail -c 'false | cat; true'":   errList,
		"{ false; true; } || exit 1":                errList,
		"set +e; false; true":                       errList,
		"false && true\ntrue":                       errAnd,
		"for x in false true; do $x && true; done":  errAnd,
		"false & wait":                              errBackground,
		"bash -e -o pipefail -c 'cat <(false)'":     errSubstitution,
	} {
		if got := HiddenFailure(line); got != want {
			t.Errorf("%q: got %v, want %v", line, got, want)
		}
		hides := exec.Command("/bin/sh", "-c", Strict(line)).Run() == nil
		if hides != (want != nil) {
			t.Errorf("%q: sh hides the failure: %t", line, hides)
		}
	}
}

func TestHiddenFailure_OtherAccountsAndHosts(t *testing.T) {
	for line, want := range map[string]error{
		"su -s /bin/sh postgres -c 'dump | gzip'":                 ErrPipe,
		"runuser -u postgres -- psql -c 'select a | b; select 1'": nil,
		"runuser -u app -- bash -o pipefail -c 'dump | gzip'":     nil,
		"ssh db 'dump | gzip' >f":                                 ErrPipe,
		"podman exec db sh -c 'dump | gzip' >f":                   ErrPipe,
	} {
		if got := HiddenFailure(line); got != want {
			t.Errorf("%q: got %v, want %v", line, got, want)
		}
	}
}

func TestDoubtful(t *testing.T) {
	for line, want := range map[string]bool{
		"":                                  false,
		`dump -f "$THESEUS_BACKUP/db"`:      false,
		"bash -o pipefail -c 'dump | gzip'": false,
		Strict("dump >f\ngzip f"):           false,
		"dump >f\ngzip f":                   true,
		"dump | gzip":                       true,
		"set -e; dump | gzip":               true,
		"sh -c 'dump >f; gzip f'":           true,
		`echo "$(dump)" >f`:                 true,
	} {
		if got := Doubtful(line); got != want {
			t.Errorf("%q: got %t", line, got)
		}
	}
}

func FuzzHiddenFailure(f *testing.F) {
	f.Add("a && b; su -c 'sh -eo pipefail -c \"c | d\"' <<END &\n$(e)\nEND")
	f.Fuzz(func(_ *testing.T, line string) { Doubtful(Strict(line)) })
}
