package lab

import (
	"io"
	"os"
	"testing"
)

// fakeDaemonEnv makes the test binary act as a fake daemon; see member_test.go.
const fakeDaemonEnv = "LAB_PRETEND"

func TestMain(m *testing.M) {
	if os.Getenv(fakeDaemonEnv) != "" {
		io.Copy(io.Discard, os.Stdin)
		return
	}
	os.Exit(m.Run())
}

func must[T any](t *testing.T) func(v T, err error) T {
	return func(v T, err error) T {
		t.Helper()
		check(t, err)
		return v
	}
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
