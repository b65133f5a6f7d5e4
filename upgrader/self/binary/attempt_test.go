package binary

import (
	"os"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestRecords_StrictParsing(t *testing.T) {
	r := AttemptsBeside(t.TempDir() + "/theseusd")
	want := Attempt{V: SidecarVersion, Upgrade: "u1", Member: "m1", Number: 2, Binary: r.files.Executable,
		Start: Invocation{Argv: []string{"theseusd"}, Env: []string{"A=1"}, Dir: "/"}}
	if err := r.Begin(want); err != nil {
		t.Fatal(err)
	}
	got, open, err := r.Attempt()
	if diff := cmp.Diff(want, got); diff != "" || !open || err != nil {
		t.Errorf("%v, %v\n%s", open, err, diff)
	}
	if info, err := os.Stat(r.Path()); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("its mode is %v, %v", info.Mode(), err)
	}
	for text, wantErr := range map[string]string{
		`{"v":2,"upgrade":"u1"}`: "it has version 2, this program reads version 1",
		`{"v":1,"later":true}`:   "later",
		`{"v":1} {"v":1}`:        "",
		``:                       "",
		`{"v":1,"upgrade":"u`:    "",
	} {
		if err := os.WriteFile(r.Path(), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if a, _, err := r.Attempt(); err == nil || !strings.Contains(err.Error(), wantErr) {
			t.Errorf("%q was read: %+v, %v", text, a, err)
		}
	}
	for range 2 {
		if err := r.Close(); err != nil {
			t.Fatal(err)
		}
	}
	if _, open, err := r.Attempt(); open || err != nil {
		t.Errorf("closed: %v, %v", open, err)
	}
}

func FuzzAttempt_AnyBytes(f *testing.F) {
	f.Add("/srv/caf\xe9")
	f.Add("\U0010ffe9 \ufffd \xf4\x8f")
	f.Fuzz(func(t *testing.T, text string) {
		r := AttemptsBeside(t.TempDir() + "/theseusd")
		want := Attempt{V: SidecarVersion, DataDir: text, Binary: text, Start: Invocation{Argv: []string{text}, Env: []string{"A=" + text}, Dir: text}}
		if err := r.Begin(want); err != nil {
			t.Fatal(err)
		}
		got, _, err := r.Attempt()
		if diff := cmp.Diff(want, got); diff != "" || want.Start.Argv[0] != text || err != nil {
			t.Errorf("%v\n%s", err, diff)
		}
	})
}
