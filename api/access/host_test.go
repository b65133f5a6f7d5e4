package access

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/theseusd/theseus/internal/hosttoken"
)

func TestHostToken(t *testing.T) {
	dirAndToken := func(key string) (dir, token string) {
		dir = t.TempDir()
		os.Mkdir(filepath.Join(dir, "tls"), 0o700) // ignore the error: if this fails, so does the write below
		if err := os.WriteFile(filepath.Join(dir, "tls", "member.key"), []byte(key), 0o600); err != nil {
			t.Fatal(err)
		}
		token, err := hosttoken.Of(dir)
		if err != nil {
			t.Fatal(err)
		}
		return dir, token
	}
	m := newMember(t)
	dir, own := dirAndToken("this member's")
	_, other := dirAndToken("another member's")
	m.control.config.DataDir = dir
	for _, c := range []struct {
		path, token string
		want        int
	}{{"/info", own, 200}, {"/token", own, 401}, {"/info", other, 401}, {"/info", hosttoken.Prefix, 401}} {
		if got := m.get(c.path, "Bearer "+c.token); got.Code != c.want {
			t.Errorf("%+v: got %d %s", c, got.Code, got.Body)
		}
	}
}
