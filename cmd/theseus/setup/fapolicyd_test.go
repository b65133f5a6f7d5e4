package setup

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestMissingRules(t *testing.T) {
	dir := t.TempDir()
	if err := os.Mkdir(filepath.Join(dir, "rules.d"), 0o755); err != nil {
		t.Fatal(err)
	}
	write := func(rules string) {
		if err := os.WriteFile(filepath.Join(dir, "rules.d/25-theseus.rules"), []byte(rules), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	write("# allow perm=any all : dir=/opt/theseus/\ndeny_audit perm=execute all : all\n")
	_, rules, _ := strings.Cut(missingRules(dir, "/srv/data/"), "\n")
	if !strings.Contains(rules, "uid=theseus : dir=/srv/data/\n") {
		t.Fatalf("got the rules %q", rules)
	}
	write(rules) // as pasted, with its indentation
	if warning := missingRules(dir, "/srv/data"); warning != "" {
		t.Errorf("the advised rules still cause the warning %q", warning)
	}
}

func TestMissingRules_Advice(t *testing.T) {
	dir := t.TempDir()
	if got := missingRules(dir, "/srv"); !strings.Contains(got, "/rules.d/25-theseus.rules, and run `systemctl restart fapolicyd`") {
		t.Errorf("got %q", got)
	}
	if err := os.WriteFile(filepath.Join(dir, "fapolicyd.rules"), nil, 0o644); err != nil {
		t.Fatal(err)
	}
	if got := missingRules(dir, "/srv"); !strings.Contains(got, "at the top of "+dir+"/fapolicyd.rules") {
		t.Errorf("with a single file of rules: got %q", got)
	}
}
