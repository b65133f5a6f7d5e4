package proc

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
)

func TestUses_ListsFilesOfProcess(t *testing.T) {
	dir, _ := filepath.EvalSymlinks(t.TempDir())
	script := "exec 3>written 4>gone 5<job.sh; rm gone; echo; read -r _"
	if err := os.WriteFile(dir+"/job.sh", []byte(script), 0o644); err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command("/bin/sh", "job.sh")
	cmd.Dir = dir
	in, _ := cmd.StdinPipe()
	out, _ := cmd.StdoutPipe()
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	if _, err := out.Read(make([]byte, 1)); err != nil {
		t.Fatal(err)
	}
	pid := cmd.Process.Pid
	got, listed := Uses(pid), slices.Contains(All(), pid)
	in.Close()
	cmd.Wait()

	sh, _ := filepath.EvalSymlinks("/bin/sh")
	for _, want := range []Use{
		{PID: pid, Kind: Program, Path: sh},
		{PID: pid, Kind: Mapped, Path: sh},
		{PID: pid, Kind: Directory, Path: dir},
		{PID: pid, Kind: Argument, Path: dir + "/job.sh"},
		{PID: pid, Kind: Open, Path: dir + "/job.sh"},
		{PID: pid, Kind: Open, Path: dir + "/written", Written: true},
		{PID: pid, Kind: Open, Path: dir + "/gone", Written: true, Deleted: true},
	} {
		if !slices.Contains(got, want) {
			t.Errorf("%+v is not among %v", want, got)
		}
	}
	if after := Uses(pid); !listed || after != nil {
		t.Errorf("listed: %v; after its end: %v", listed, after)
	}
}
