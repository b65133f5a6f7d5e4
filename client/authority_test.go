package client

import (
	"crypto/tls"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestShownCA_RejectsCertificateOfOtherHost(t *testing.T) {
	s := httptest.NewTLSServer(http.NotFoundHandler())
	defer s.Close()
	ca, err := ShownCA(t.Context(), s.URL)
	if err != nil || Fingerprint(ca) != Fingerprint(s.Certificate()) {
		t.Errorf("%v, %v", ca, err)
	}
	// The certificate is valid for 127.0.0.1, but not for this name.
	if _, err := ShownCA(t.Context(), strings.Replace(s.URL, "127.0.0.1", "localhost", 1)); err == nil || !strings.Contains(err.Error(), "localhost") {
		t.Errorf("a certificate for another name: %v", err)
	}
	other := httptest.NewUnstartedServer(http.NotFoundHandler())
	other.TLS = &tls.Config{MaxVersion: tls.VersionTLS11, MinVersion: tls.VersionTLS10}
	other.StartTLS()
	defer other.Close()
	if _, err := ShownCA(t.Context(), other.URL); err == nil {
		t.Error("an obsolete TLS version was accepted")
	}
}
