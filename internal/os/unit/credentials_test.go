package unit

import (
	"testing"
	"time"

	"github.com/theseusd/theseus/internal/testrig/fakehost"
)

// TestMigration_RunsAsUnit in e2e compares the credentials with those of a real unit.
func TestCredentials_Read(t *testing.T) {
	type load struct{ ID, Path string }
	type set struct {
		ID   string
		Data []byte
	}
	fakehost.Run(t, func(h *fakehost.Host) {
		h.Files("/etc/db=file", "/etc/credstore/web.a=first", "/usr/lib/credstore/web.a=later", "/run/credstore/web.b=b",
			"/etc/credstore/other=no")
		h.Unit("app.service", fakehost.Props{
			"LoadCredential":   []load{{"db", "/etc/db"}, {"absent", "absent"}, {"spare", "/none"}, {"lost", "/none"}},
			"SetCredential":    []set{{"db", []byte("default")}, {"spare", []byte("default")}},
			"ImportCredential": []string{"web.*"},
		})
		e, err := Unit{Name: "app.service", Timeout: 5 * time.Minute}.Execution(h.Context())
		h.Check(err)
		values, err := e.Credentials.Read(h.Context())
		h.Fails(err, "the credential lost")
		got := map[string]string{}
		for id, value := range values {
			got[id] = string(value)
		}
		fakehost.Equal(h, got, map[string]string{"db": "file", "spare": "default", "web.a": "first", "web.b": "b"})
	})
}
