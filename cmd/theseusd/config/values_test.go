package config

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/theseusd/theseus/internal/testrig/savedas"
)

func TestLoad_YesAndNo(t *testing.T) {
	for form, file := range savedas.Forms("metrics-public: yes\nallow-unsigned: No\nobserver: T\n") {
		c, err := settings(t, nil, map[string]string{"THESEUS_SUPERVISED": "on"}, string(file))
		if err != nil || !c.MetricsPublic || c.AllowUnsigned || !c.Observer || !c.Supervised {
			t.Errorf("%s: %+v, %v", form, c, err)
		}
	}
	if _, err := settings(t, nil, nil, "observer: maybe"); err == nil || !strings.Contains(err.Error(), `line 1: observer "maybe": expected true or false`) {
		t.Error(err)
	}
}

func TestLoad_Tilde(t *testing.T) {
	home, work := t.TempDir(), t.TempDir()
	t.Setenv("HOME", home)
	t.Chdir(work)
	const file = "data-dir: ~/theseus\ntrusted-key: [~/release.pub]\n"
	c, err := settings(t, nil, nil, file)
	if err != nil || c.DataDir != filepath.Join(home, "theseus") || c.TrustedKeys[0] != filepath.Join(home, "release.pub") {
		t.Errorf("%+v, %v", c, err)
	}
	if _, err := settings(t, nil, nil, "data-dir: ~bob/theseus"); err == nil || !strings.Contains(err.Error(), "full path") {
		t.Errorf("another user's home: %v", err)
	}

	existing := filepath.Join(work, "~", "theseus") // as an earlier release created it
	if err := os.MkdirAll(existing, 0o700); err != nil {
		t.Fatal(err)
	}
	if c, err := settings(t, nil, nil, file); err != nil || c.DataDir != existing {
		t.Errorf("the member would lose its data: %s, %v", c.DataDir, err)
	}
}

func TestReadToken_Encodings(t *testing.T) {
	for form, raw := range savedas.Forms("token \n") {
		c := Config{JoinTokenFile: filepath.Join(t.TempDir(), "token")}
		if err := os.WriteFile(c.JoinTokenFile, raw, 0o600); err != nil {
			t.Fatal(err)
		}
		if err := c.ReadToken(); err != nil || c.JoinToken != "token" {
			t.Errorf("%s: %q, %v", form, c.JoinToken, err)
		}
	}
}

func TestLoad_EmptyDataDir(t *testing.T) {
	t.Chdir(t.TempDir())
	_, inFile := settings(t, nil, nil, `data-dir: ""`)
	_, inEnv := settings(t, nil, map[string]string{"THESEUS_DATA_DIR": ""}, "data-dir: /srv/theseus")
	_, asFlag := settings(t, []string{"--data-dir", " "}, nil, "")
	for _, err := range []error{inFile, inEnv, asFlag} {
		if err == nil || !strings.Contains(err.Error(), "data-dir is empty") {
			t.Errorf("got %v", err)
		}
	}
	if err := errors.Join(os.Mkdir("state", 0o700), os.Mkdir("tls", 0o700)); err != nil {
		t.Fatal(err)
	}
	here, _ := os.Getwd()
	if c, err := settings(t, nil, nil, `data-dir: ""`); err != nil || c.DataDir != here {
		t.Errorf("a member whose data is in the working directory got %q, %v", c.DataDir, err)
	}
}
