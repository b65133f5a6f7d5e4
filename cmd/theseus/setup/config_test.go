package setup

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
)

func TestConfig_KeepsExistingSettings(t *testing.T) {
	path := filepath.Join(t.TempDir(), "config.yaml")
	if err := os.WriteFile(path, []byte("\ufeff# mine\r\nname: n1\r\nlog-level: debug"), 0o640); err != nil {
		t.Fatal(err)
	}
	apply := func(s Settings) (*Config, error) {
		c, err := ReadConfig(path)
		if err != nil {
			t.Fatal(err)
		}
		if err := c.Add(s); err != nil {
			return c, err
		}
		return c, c.Save()
	}
	const want = "# mine\nname: n1\nlog-level: debug\n# Added by theseus setup.\nlisten: '[::1]:9000'\n"
	for _, changed := range []bool{true, false} {
		c, err := apply(Settings{Name: "n1", Listen: "[::1]:9000"})
		if err != nil || c.Changed() != changed || c.Endpoint() != "https://[::1]:9000" {
			t.Errorf("changed %v, endpoint %s, %v", c.Changed(), c.Endpoint(), err)
		}
	}
	if _, err := apply(Settings{Advertise: "host", Name: "n2"}); model.KindOf(err) != model.Conflict || !strings.Contains(err.Error(), "name: n1") {
		t.Errorf("another name: %v", err)
	}
	got, err := os.ReadFile(path)
	if info, _ := os.Stat(path); err != nil || string(got) != want || info.Mode().Perm() != 0o640 {
		t.Errorf("the file is %q, want %q with its mode kept; %v", got, want, err)
	}
}
