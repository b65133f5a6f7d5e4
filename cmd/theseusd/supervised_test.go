package main

import (
	"log/slog"
	"os"
	"path/filepath"
	"testing"

	"github.com/spf13/pflag"

	"github.com/theseusd/theseus/cmd/theseusd/config"
	"github.com/theseusd/theseus/upgrader/self/binary"
)

// A supervisor that the daemon cannot detect can be declared by flag, environment variable or configuration
// file. --restart exit implies a supervisor.
func TestSupervised_Setting(t *testing.T) {
	file := filepath.Join(t.TempDir(), "config.yaml")
	if err := os.WriteFile(file, []byte("supervised: true\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, set := range []struct {
		name string
		args []string
		env  string
		want bool
	}{
		{"not supervised", nil, "", false},
		{"flag", []string{"--supervised"}, "", true},
		{"environment", nil, "true", true},
		{"file", []string{"--config", file}, "", true},
		{"restart", []string{"--restart", "exit"}, "", true},
	} {
		t.Run(set.name, func(t *testing.T) {
			f := pflag.NewFlagSet("theseusd", pflag.ContinueOnError)
			config.DefineFlags(f)
			if err := f.Parse(set.args); err != nil {
				t.Fatal(err)
			}
			env := func(name string) (string, bool) { return set.env, name == "THESEUS_SUPERVISED" && set.env != "" }
			c, err := config.Load(f, env)
			if err != nil {
				t.Fatal(err)
			}
			d := &daemon{conf: c, inherited: &binary.Inheritance{}}
			if d.heartbeat, err = binary.NewHeartbeat(slog.New(slog.DiscardHandler)); err != nil {
				t.Fatal(err)
			}
			if err := d.openBinary(); err != nil {
				t.Fatal(err)
			}
			if d.own.Supervised != set.want {
				t.Errorf("supervised: %v", d.own.Supervised)
			}
		})
	}
}
