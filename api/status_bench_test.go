package api

import (
	"log/slog"
	"net/http"
	"strconv"
	"strings"
	"testing"

	"github.com/theseusd/theseus/internal/graceful"
	"github.com/theseusd/theseus/internal/testrig/gracefultest"
	"github.com/theseusd/theseus/model"
)

// BenchmarkStatus reads an upgrade's status over one connection. The baseline is a handler that writes the
// same bytes, with the same TLS and login.
func BenchmarkStatus(b *testing.B) {
	m := readyMember(b)
	m.level.Set(slog.LevelInfo)
	m.upgrader.profile = &model.Profile{Name: model.TrackingProfile, Params: map[string]any{"transcript": strings.Repeat("a line of it ", 290)}}
	m.upgrader.profile.Fill()
	p, err := m.trackingPage()
	if err != nil {
		b.Fatal(err)
	}
	secret := m.token(b, "")
	bare := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if _, err := m.access.WhoIs(r); err != nil {
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		w.Header().Set("Content-Length", strconv.Itoa(len(p.Data)))
		w.Write(p.Data)
	})
	b.Run("bare", func(b *testing.B) { readAgain(b, bare, secret) })
	b.Run("status", func(b *testing.B) { readAgain(b, m.API, secret) })
}

// undrained is a handler that ignores the drain.
type undrained struct{ http.Handler }

func (undrained) SetDraining(bool) {}

func readAgain(b *testing.B, h http.Handler, secret string) {
	s := newSite(b)
	srv, err := graceful.NewServer(s.Listener, nil, s.TLS, undrained{h}, newQuiet())
	if err != nil {
		b.Fatal(err)
	}
	s.Run(b, srv)
	c := s.MustDial(b)
	text := gracefultest.Request("GET", "/api/v3/system/upgrade/status", "Bearer "+secret, "\r\n")
	for b.Loop() {
		if err := c.Send(text); err != nil {
			b.Fatal(err)
		}
		if r, body, err := c.Receive("GET"); err != nil || r.StatusCode != 200 {
			b.Fatalf("%v %s %v", r, body, err)
		}
	}
}
