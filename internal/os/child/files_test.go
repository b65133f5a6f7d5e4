package child

import (
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// The layout is that of a migration: the member's data directory is inside an otherwise readable tree.
func TestStart_RestrictsFiles(t *testing.T) {
	missing := strings.Join(Lacking(), "; ") // the expected results depend on the kernel's features
	canAccess, canSignal := "no", "no"
	if strings.Contains(missing, "Landlock") {
		canSignal = "yes"
	}
	if strings.Contains(missing, "Landlock cannot be used") {
		canAccess = "yes"
	}
	machine := t.TempDir()
	data, linked := filepath.Join(machine, "lib", "data"), filepath.Join(machine, "link")
	own := filepath.Join(data, "migrations", "m")
	for _, step := range []error{
		os.MkdirAll(filepath.Join(own, "sub"), 0o700), os.MkdirAll(filepath.Join(data, "tls"), 0o700),
		os.WriteFile(filepath.Join(data, "tls", "ca.pem"), []byte("ca"), 0o600),
		os.WriteFile(filepath.Join(data, "tls", "ca.key"), []byte("key"), 0o600),
		os.WriteFile(filepath.Join(data, "bin"), []byte("#!/bin/sh"), 0o700),
		os.WriteFile(filepath.Join(machine, "etc"), nil, 0o600), os.WriteFile(filepath.Join(machine, "lib", "file"), nil, 0o600),
		os.Symlink(data, linked),
	} {
		if step != nil {
			t.Fatal(step)
		}
	}
	cmd := exec.CommandContext(t.Context(), "/bin/sh", "-c", `
try() { if sh -c "$2" >/dev/null 2>&1; then echo "$1: yes"; else echo "$1: no"; fi; }
try "read the system" "cat /etc/passwd /proc/self/status"
try "read beside its member's data" "cat $MACHINE/etc $MACHINE/lib/file"
try "read the CA" "cat $DATA/tls/ca.pem"
try "write its own" "echo x >$OWN/x && mv $OWN/x $OWN/sub/y && rm $OWN/sub/y"
try "read a key" "cat $DATA/tls/ca.key"
try "read a key through a link" "cat $LINK/tls/ca.key"
try "write the binary" "echo x >>$DATA/bin"
try "replace the binary" "mv $OWN/sub $DATA/bin2"
try "write outside the data directory" "echo x >>$MACHINE/etc"
try "read the environment of its parent" "cat /proc/$PARENT/environ"
try "signal its parent" "kill -0 $PARENT"
grep CapEff /proc/self/status`)
	cmd.Env = []string{"PATH=/usr/bin:/bin", "DATA=" + data, "OWN=" + own, "MACHINE=" + machine, "LINK=" + linked, "PARENT=" + strconv.Itoa(os.Getpid())}
	var out strings.Builder
	cmd.Stdout = &out
	run(t, cmd, Bounds{Files: &Files{Own: own, Read: append(System(), machine, filepath.Join(data, "tls", "ca.pem")), Hidden: []string{linked}}})
	want := `read the system: yes
read beside its member's data: yes
read the CA: yes
write its own: yes
read a key: ` + canAccess + `
read a key through a link: ` + canAccess + `
write the binary: ` + canAccess + `
replace the binary: ` + canAccess + `
write outside the data directory: ` + canAccess + `
read the environment of its parent: no
signal its parent: ` + canSignal + `
CapEff:	0000000000000000
`
	if diff := cmp.Diff(want, out.String()); diff != "" {
		t.Error(diff)
	}
	if _, err := os.ReadFile(filepath.Join(data, "tls", "ca.key")); err != nil {
		t.Errorf("the parent process is restricted too: %v", err)
	}
}
