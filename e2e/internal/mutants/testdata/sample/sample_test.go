package sample

import (
	"errors"
	"net"
	"os"
	"syscall"
	"testing"
)

func TestOperators(t *testing.T) {
	if !full(3) || positive(nil) || !positive(new(1)) || !implies(false, true) || span(2, 4) != 3 {
		t.Error("wrong result")
	}
}

func TestConfined(t *testing.T) {
	const writable = 2
	for _, path := range []string{".", "/usr", "/etc", "/proc/sysrq-trigger"} {
		if syscall.Access(path, writable) == nil {
			t.Errorf("%s is writable", path)
		}
	}
	for _, path := range []string{"/run/systemd", "/var/lib/dpkg/info", "/sys"} {
		if _, err := os.Stat(path); !errors.Is(err, os.ErrNotExist) {
			t.Errorf("%s is visible", path)
		}
	}
	if interfaces, err := net.Interfaces(); err != nil || os.Getppid() != 1 {
		t.Errorf("parent %d, error %v", os.Getppid(), err)
	} else {
		for _, i := range interfaces {
			if up := i.Flags&net.FlagUp != 0; up != (i.Name == "lo") {
				t.Errorf("%s has the flags %v", i.Name, i.Flags)
			}
		}
	}
}
