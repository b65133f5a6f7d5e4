package pack

import (
	"archive/tar"
	"bytes"
	"io/fs"
	"os"
	"strings"
	"syscall"
	"testing"
)

func TestBuild_SigningKey(t *testing.T) {
	plain, err := os.ReadFile("../testdata/tool.key")
	check(t, err)
	locked, err := os.ReadFile("../testdata/locked.key")
	check(t, err)
	_, bare, _ := strings.Cut(string(plain), "\n")
	for name, text := range map[string]string{
		"plain":             string(plain),
		"encrypted":         string(locked),
		"in a script":       "KEY='" + strings.TrimSpace(bare) + "'\n",
		"across two chunks": strings.Repeat(" ", 256<<10-100) + bare,
		"in UTF-16":         "\xff\xfe" + strings.Join(strings.Split(string(plain), ""), "\x00") + "\x00",
	} {
		t.Run(name, func(t *testing.T) {
			p := newProject(t, "/opt/app: dist")
			p.write("dist/notes.txt", text, 0o644)
			p.wantRefusal("/opt/app/notes.txt holds a private signing key")
		})
	}

	p := newProject(t, "/opt/app: app.deb")
	p.write("app.deb", debOf(t, ".xz", "./opt/app/k="+string(locked)), 0o644)
	p.wantRefusal("/opt/app/k holds a private signing key")

	p = newProject(t, "/opt/app: key.pub")
	p.key()
	check(t, p.build("app.zip", Options{}))
	if err := p.build("app.zip", Options{Notes: plain}); err == nil {
		t.Error("the key was packed as notes")
	}
}

func TestBuild_PrivateFiles(t *testing.T) {
	type modes struct{ top, app, config, key fs.FileMode }
	for name, c := range map[string]struct {
		modes
		umask   int
		refused bool
	}{
		"a private file":          {modes{0o750, 0o755, 0o755, 0o600}, 0o022, true},
		"a private directory":     {modes{0o755, 0o755, 0o750, 0o644}, 0o022, true},
		"in mktemp's directory":   {modes{0o700, 0o755, 0o755, 0o600}, 0o022, true},
		"umask 027, and a secret": {modes{0o750, 0o750, 0o750, 0o600}, 0o027, true},
		"a strict builder":        {modes{0o755, 0o755, 0o755, 0o600}, 0o077, true},
		"umask 027":               {modes{0o750, 0o750, 0o750, 0o640}, 0o022, false},
		"umask 077":               {modes{0o700, 0o700, 0o700, 0o600}, 0o022, false},
		"umask 077, and a chmod":  {modes{0o700, 0o755, 0o700, 0o600}, 0o077, false},
	} {
		t.Run(name, func(t *testing.T) {
			defer syscall.Umask(syscall.Umask(c.umask))
			p := newProject(t, "/opt/app: dist")
			p.write("dist/app", "program", c.app)
			p.write("dist/config/master.key", "secret", c.key)
			check(t, os.Chmod(p.path("dist"), c.top), os.Chmod(p.path("dist/config"), c.config))
			if c.refused {
				p.wantRefusal("every user could read /opt/app/config/master.key, which")
			} else {
				check(t, p.build("app.zip", Options{}))
			}
		})
	}
}

func TestBuild_PrivateFileInArchive(t *testing.T) {
	var text bytes.Buffer
	w := tar.NewWriter(&text)
	for name, mode := range map[string]int64{"app/bin/app": 0o755, "app/etc/key": 0o600} {
		check(t, w.WriteHeader(&tar.Header{Name: name, Mode: mode, Size: 1}))
		_, err := w.Write([]byte("x"))
		check(t, err)
	}
	check(t, w.Close())
	whole, part := newProject(t, "/opt/app: app.tgz:app"), newProject(t, "/opt/app: app.tgz:app/bin")
	whole.write("app.tgz", compress(t, ".gz", text.String()), 0o644)
	whole.wantRefusal("app.tgz: every user could read /opt/app/etc/key")
	part.write("app.tgz", compress(t, ".gz", text.String()), 0o600)
	check(t, part.build("app.zip", Options{}))
}
