package pki

import (
	"crypto/tls"
	"log/slog"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
)

// A new machine's clock may be unset. The error must point to the clock, not to the token.
func TestEnrol_WrongClock(t *testing.T) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	const day = 24 * time.Hour
	for off, wantErr := range map[time.Duration]string{0: "does not belong to the cluster of the join token", 200 * day: "by the clock of this machine", -200 * day: "by the clock of this machine"} {
		cert, key, err := NewCA("theirs")
		must(err)
		keys, err := OpenKeys(t.TempDir())
		must(err)
		must(keys.Renew(model.Cluster{CACert: cert, CAKey: key}, model.Member{ID: "id", Name: "n1"}, []string{"127.0.0.1"}, time.Now().Add(-off)))
		api := httptest.NewUnstartedServer(nil)
		api.Config.ErrorLog = slog.NewLogLogger(slog.DiscardHandler, slog.LevelDebug)
		api.TLS = &tls.Config{GetCertificate: keys.ServerCertificate}
		api.StartTLS()
		defer api.Close()
		api.TLS.Certificates = nil // httptest adds its own certificate, which crypto/tls would prefer

		fingerprint, err := Fingerprint(cert)
		must(err)
		if off == 0 {
			fingerprint = strings.Repeat("0a", 32)
		}
		token, _ := NewJoinToken(fingerprint)
		_, err = Enrol(t.Context(), Invitation{URL: api.URL, Token: token}, JoinRequest{}, slog.New(slog.DiscardHandler))
		if err == nil || !strings.Contains(err.Error(), wantErr) {
			t.Errorf("clock off by %s: %v", off, err)
		}
	}
}
