package binary

import (
	"context"
	"encoding/binary"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/theseusd/theseus/internal/testrig/needs"
)

func TestCapabilities_DifferenceListsLostOnes(t *testing.T) {
	const bind, chown = 1 << unix.CAP_NET_BIND_SERVICE, 1 << unix.CAP_CHOWN
	for name, one := range map[string]struct{ before, now, want Capabilities }{
		"the same":           {Capabilities{bind, 0, true}, Capabilities{bind, 0, true}, Capabilities{0, 0, true}},
		"one less":           {Capabilities{bind | chown, chown, true}, Capabilities{bind, 0, true}, Capabilities{chown, chown, true}},
		"one more":           {Capabilities{bind, 0, true}, Capabilities{bind | chown, 0, true}, Capabilities{0, 0, true}},
		"not raised at exec": {Capabilities{bind, 0, true}, Capabilities{bind, 0, false}, Capabilities{bind, 0, true}},
	} {
		if got := one.before.Without(one.now); got != one.want {
			t.Errorf("%s: lost %+v, want %+v", name, got, one.want)
		}
	}
}

func TestCapabilities_MatchGetcap(t *testing.T) {
	dir := t.TempDir()
	for _, caps := range []string{
		"cap_net_bind_service=ep", "cap_net_bind_service=p", "cap_net_bind_service=ei",
		"cap_net_bind_service,cap_setfcap=ep", "cap_net_bind_service,cap_checkpoint_restore=eip",
	} {
		path := file(t, dir, "capped", caps)
		c, err := CapabilitiesOf(path)
		if err != nil {
			t.Fatal(err)
		}
		if got := fileattrGetcap(t, path); c.String() != got {
			t.Errorf("%s: printed %q, getcap prints %q", caps, c, got)
		}
		copied := file(t, dir, "copied", "")
		if err := c.apply(context.Background(), copied); err != nil {
			t.Fatal(err)
		}
		if got := fileattrGetcap(t, copied); got != c.String() {
			t.Errorf("%s: copied as %q", caps, got)
		}
		fileattrSetcap(t, c.String(), copied) // setcap reads what String prints
	}
}

func TestCapabilities_PermittedAndInheritableDiffer(t *testing.T) {
	dir := t.TempDir()
	path := file(t, dir, "capped", "")
	want := Capabilities{Permitted: 1<<unix.CAP_NET_BIND_SERVICE | 1<<unix.CAP_SETFCAP,
		Inheritable: 1<<unix.CAP_SETFCAP | 1<<unix.CAP_NET_RAW, Effective: true}
	fileattrSetcap(t, want.String(), path)
	if got, err := CapabilitiesOf(path); err != nil || got != want {
		t.Errorf("got %q, %v, want %q", got, err, want)
	}
}

// An empty attribute is not the same as none: getcap shows it.
func TestCapabilities_EmptySetLeavesNoAttribute(t *testing.T) {
	dir := t.TempDir()
	path := file(t, dir, "plain", "")
	if err := (Capabilities{}).apply(context.Background(), path); err != nil {
		t.Fatal(err)
	}
	if _, err := unix.Getxattr(path, "security.capability", nil); !errors.Is(err, unix.ENODATA) {
		t.Errorf("there is an attribute: %v", err)
	}
}

func TestCapabilities_RejectSymlink(t *testing.T) {
	dir := t.TempDir()
	link := filepath.Join(dir, "link")
	if err := os.Symlink(file(t, dir, "capped", "cap_net_bind_service=ep"), link); err != nil {
		t.Fatal(err)
	}
	if c, err := CapabilitiesOf(link); err == nil {
		t.Errorf("read %q", c)
	}
	if err := (Capabilities{Permitted: 1 << unix.CAP_NET_RAW}).set(link); err == nil {
		t.Error("set followed the symlink")
	}
}

// gocapability cannot read a namespaced attribute, which must not be reported as "none".
func TestCapabilities_Unreadable(t *testing.T) {
	dir := t.TempDir()
	path := file(t, dir, "capped", "")
	const version3, effective, owner = 0x03000000, 1, 1000
	raw := binary.LittleEndian.AppendUint32(nil, version3|effective)
	for _, n := range []uint32{1 << unix.CAP_NET_BIND_SERVICE, 0, 0, 0, owner} {
		raw = binary.LittleEndian.AppendUint32(raw, n)
	}
	needs.Root(t)
	if err := unix.Setxattr(path, "security.capability", raw, 0); err != nil {
		t.Fatalf("this test needs root: %v", err)
	}
	if c, err := CapabilitiesOf(path); err == nil {
		t.Errorf("read %q", c)
	}
}

// file creates a file with these capabilities, given in setcap syntax.
func file(t *testing.T, dir, name, caps string) string {
	t.Helper()
	path := filepath.Join(dir, name)
	if err := os.WriteFile(path, []byte(name), 0o755); err != nil {
		t.Fatal(err)
	}
	if caps != "" {
		fileattrSetcap(t, caps, path)
	}
	return path
}

func fileattrSetcap(t *testing.T, caps, path string) {
	t.Helper()
	needs.Root(t)
	if out, err := exec.Command("setcap", caps, path).CombinedOutput(); err != nil {
		t.Fatalf("this test needs root and setcap: %v: %s", err, out)
	}
}

func fileattrGetcap(t *testing.T, path string) string {
	t.Helper()
	needs.Root(t)
	out, err := exec.Command("getcap", path).CombinedOutput()
	if err != nil {
		t.Fatalf("this test needs getcap: %v: %s", err, out)
	}
	return strings.TrimSpace(strings.TrimPrefix(string(out), path))
}
