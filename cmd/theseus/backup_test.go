package main

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"

	"github.com/theseusd/theseus/cmd/theseus/admin"
	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/export"
)

// interrupted is a terminal that sends Ctrl-C at the first output.
type interrupted func()

func (press interrupted) Write(b []byte) (int, error) {
	press()
	return len(b), nil
}

func TestRestore_InterruptAtPrompt(t *testing.T) {
	file := filepath.Join(t.TempDir(), "backup")
	f, err := os.Create(file)
	if err != nil {
		t.Fatal(err)
	}
	_, err = export.NewBackupWriter(f, model.BackupHeader{Format: export.BackupFormat, Cluster: "c1"}).Close()
	if err := errors.Join(err, f.Close()); err != nil {
		t.Fatal(err)
	}
	synctest.Test(t, func(t *testing.T) {
		keyboard, nobody := io.Pipe()
		defer nobody.Close()
		ctx, cancel := context.WithCancel(t.Context())
		a := &cli.App{Stdin: keyboard, Stdout: io.Discard, Stderr: interrupted(cancel), Env: func(string) string { return "" }}
		root := cli.Group("theseus", "", admin.BackupCommand(a))
		a.Govern(root)
		if code := a.Run(ctx, root, []string{"backup", "restore", file}); code != 130 {
			t.Errorf("exit code %d, want 130", code)
		}
	})
}
