package manifest

import (
	"fmt"
	"os"
	"reflect"
	"strings"
	"testing"
)

func TestParseRegistered_ExampleInDocs(t *testing.T) {
	page, err := os.ReadFile("../../docs/hosts.md")
	if err != nil {
		t.Fatal(err)
	}
	_, block, _ := strings.Cut(string(page), "```yaml\n")
	block, _, _ = strings.Cut(block, "```")
	if s, err := ParseRegistered([]byte(block), "scheduler", nil); err != nil || s.Unit != "scheduler.service" || !reflect.DeepEqual(s.Needs, []string{"etcd"}) {
		t.Errorf("got %+v, %v", s, err)
	}
}

func TestFormatRegistered_RoundTrip(t *testing.T) {
	for _, command := range []string{"true", "a\n  b\n", "  indented", "tab\tand: #hash", "é\r\n", "two\n\n"} {
		text := fmt.Sprintf("unit: app.service\nneeds: [etcd]\nfronts: [db]\nstop-early: true\ntimeout: 90s\nhealthy: %q\n", command)
		want, err := ParseRegistered([]byte(text), "app", nil)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := ParseRegistered(want.FormatRegistered(), "app", nil); err != nil || !reflect.DeepEqual(got, want) || got.Needs[0] != "etcd" {
			t.Errorf("%q: got %+v, %v\nwant %+v", command, got, err, want)
		}
	}
}

func TestParseRegistered_Mistakes(t *testing.T) {
	for line, want := range map[string]string{
		"version: 1.0.0": "only a package's manifest may have this field",
		"backup: x":      "only a package's manifest may have this field",
		"finalize: x":    "only a package's manifest may have this field",
		"name: other":    "this name differs from the file's name, app",
		"needs: [app]":   "is not the name of another service",
		"fronts: [app]":  "is not the name of another service",
		"stop-early: 1":  "neither true nor false",
		"helthy: x":      "helthy",
	} {
		_, err := ParseRegistered([]byte("unit: app.service\nhealthy: x\n"+line+"\n"), "app", nil)
		if err == nil || !strings.Contains(err.Error(), want) || !strings.Contains(err.Error(), "line 3") {
			t.Errorf("%s: got %v, want line 3 and %q", line, err, want)
		}
	}
}
