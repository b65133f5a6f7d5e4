// Package needs skips the tests that this user or machine cannot run. `make test` names them if it runs without root,
// and every other run fails on them.
package needs

import (
	"os"
	"os/exec"
	"testing"
)

// Root skips a test unless it runs as root.
func Root(t testing.TB) {
	t.Helper()
	if os.Geteuid() != 0 {
		t.Skip("needs root")
	}
}

// Program skips a test unless a program is on PATH.
func Program(t testing.TB, name string) {
	t.Helper()
	if _, err := exec.LookPath(name); err != nil {
		t.Skip("needs " + name)
	}
}
