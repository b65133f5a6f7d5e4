package binary

import (
	"os"
	"strconv"
	"testing"
)

func TestSupervised_Systemd(t *testing.T) {
	t.Setenv("INVOCATION_ID", "1")
	if !Supervised() {
		t.Error("not supervised with an invocation id")
	}
	t.Setenv("SYSTEMD_EXEC_PID", "1")
	if Supervised() {
		t.Error("supervised below a service")
	}
	t.Setenv("SYSTEMD_EXEC_PID", strconv.Itoa(os.Getpid()))
	if !Supervised() {
		t.Error("not supervised as a service")
	}
}
