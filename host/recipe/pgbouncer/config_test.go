package pgbouncer

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/theseusd/theseus/host/recipe"
	"github.com/theseusd/theseus/host/recipe/driver"
)

func TestConfig_Listener(t *testing.T) {
	dir := t.TempDir()
	next := recipe.Process{Args: strings.Fields("/usr/bin/pgbouncer -q -u pool main.ini -v"), Dir: dir}
	os.WriteFile(dir+"/main.ini", []byte("[databases]\nlisten_port = host=a\n[pgbouncer]\n%include more.ini"), 0o600)
	for text, want := range map[string]string{
		";listen_addr = *":                                        "/tmp 6432",
		"listen_addr = *\r\n listen_port=7":                       "127.0.0.1 7",
		"listen_addr = ::1, 192.0.2.1":                            "::1 6432",
		"listen_addr = *\nso_reuseport = 1\nunix_socket_dir = /a": "/a 6432",
		"listen_addr = *\nso_reuseport = 1\nunix_socket_dir =":    "127.0.0.1 6432",
		"%include more.ini":                                       "includes itself",
	} {
		os.WriteFile(dir+"/more.ini", []byte(text), 0o600)
		in := driver.NewInstance(recipe.Launch{Next: next}, func(string) string { return "" }, nil)
		c, err := readConfig(in)
		got := fmt.Sprint(err)
		if err == nil {
			got = fmt.Sprintln(c.listener(in))
		}
		if !strings.Contains(got, want) {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}
