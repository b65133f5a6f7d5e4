package deploy

import (
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"github.com/theseusd/theseus/model"
)

// installed returns a service whose directory /opt/app has bin/app and spare, like its package.
func installed(t *testing.T) Adoptee {
	if os.Geteuid() == 65534 {
		t.Skip("needs another user than nobody, who plays the service")
	}
	s := Adoptee{Root: t.TempDir(), Trees: "/usr/lib/theseus-services/app", Paths: []string{"/opt/app"}, User: "nobody",
		Package: Contents{"/opt/app": {}, "/opt/app/bin": {}, "/opt/app/bin/app": {}, "/opt/app/spare": {}}}
	setup := exec.Command("sh", "-c", `umask 022; mkdir -p opt/app/bin opt/app/spare mnt; echo '#!/bin/sh' > opt/app/bin/app; chmod +x opt/app/bin/app`)
	if setup.Dir = s.Root; setup.Run() != nil {
		t.Fatal("the files were not installed")
	}
	return s
}

// want checks for a refusal that contains text. An empty text expects no refusal.
func want(t *testing.T, s Adoptee, text string) {
	t.Helper()
	if _, err := s.Check(); text == "" && err != nil || text != "" && (model.KindOf(err) != model.Refused || !strings.Contains(err.Error(), text)) {
		t.Errorf("got %v, want %q", err, text)
	}
}

func TestCheck_UnitSettingsThatAdoptionWouldBreak(t *testing.T) {
	s := installed(t)
	for settings, text := range map[string]string{
		"WorkingDirectory=!@/opt/app":                       "",
		"WorkingDirectory=-@/opt/app/own":                   "name /opt/app/bin, /opt/app/spare instead",
		"WorkingDirectory=@/opt":                            "",
		"ReadWritePaths=-@/opt/app/spare":                   "name /opt/app/bin instead",
		"BindPaths=@/opt/app/spare":                         "BindPaths= of app.service",
		"PIDFile=@/opt/app/app.pid":                         "PIDFile=",
		"EnvironmentFiles=@/opt/app/env":                    "EnvironmentFile=",
		"RootDirectory=@/opt":                               "add BindReadOnlyPaths=",
		"RootDirectory=@/mnt BindReadOnlyPaths=@/opt/app":   "",
		"TemporaryFileSystem=/":                             "add BindReadOnlyPaths=",
		"TemporaryFileSystem=/ BindReadOnlyPaths=@/usr/lib": "",
		"InaccessiblePaths=@/usr/lib":                       "InaccessiblePaths=",
		"NoExecPaths=/ ExecPaths=@/opt":                     "add ExecPaths=",
		"NoExecPaths=/ ExecPaths=@/opt/app":                 "",
		"NoExecPaths=/ ExecPaths=@/usr/lib":                 "",
	} {
		s.Unit = Unit{Name: "app.service", Settings: map[string][]string{}}
		for setting := range strings.FieldsSeq(settings) {
			name, path, _ := strings.Cut(setting, "=")
			s.Unit.Settings[name] = []string{strings.Replace(path, "@", s.Root, 1)}
		}
		t.Run(settings, func(t *testing.T) { want(t, s, text) })
	}
}

func TestCheck_WritableDirectory(t *testing.T) {
	s := installed(t)
	if err := os.Chmod(s.Root+"/opt/app/spare", 0o777); err != nil {
		t.Fatal(err)
	}
	want(t, s, "spare is writable for the user nobody")
}

// A container has the directory mounted at a different path.
func TestCheck_OtherMountNamespace(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("needs root")
	}
	s := installed(t)
	cmd := exec.CommandContext(t.Context(), "sh", "-c", `mount --bind opt/app mnt && exec 3>> mnt/bin/app && echo && exec sleep 3600`)
	cmd.Dir, cmd.SysProcAttr = s.Root, &syscall.SysProcAttr{Unshareflags: syscall.CLONE_NEWNS}
	out, _ := cmd.StdoutPipe()
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { cmd.Wait() })
	out.Read(make([]byte, 1))
	want(t, s, "/opt/app/bin/app is open for writing")
}

func TestCheck_WritableParent(t *testing.T) {
	s := installed(t)
	s.Paths = []string{"/opt/app/bin/app"}
	s.Unit = Unit{Name: "app.service", Settings: map[string][]string{"ReadWritePaths": {s.Root + "/opt/app/bin"}}}
	want(t, s, "ReadWritePaths= of app.service names it")
	s.Unit.Settings["ReadWritePaths"] = []string{s.Root + "/opt/app/spare"}
	want(t, s, "")
	if err := os.Chmod(s.Root+"/opt/app", 0o777); err != nil {
		t.Fatal(err)
	}
	want(t, s, "/opt/app (it is writable for the user nobody)")

	if err := os.WriteFile(s.Root+s.Paths[0], []byte("\x7fELF /proc/self/exe"), 0o755); err != nil {
		t.Fatal(err)
	}
	if notes, err := s.Check(); err != nil || len(notes) != 1 || !strings.Contains(notes[0], "warning: the service may write in") {
		t.Errorf("a native program: %v, %v", notes, err)
	}
}
