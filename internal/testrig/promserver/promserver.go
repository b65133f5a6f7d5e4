// Package promserver configures Debian's Prometheus for tests, with TLS and a password.
package promserver

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/crypto/bcrypt"
)

// Login is the part of the URL before its @.
const Login = "theseus:" + Password

// Password must appear in no answer and no log.
const Password = "hunter2-secret"

// Args are the flags for a server that runs in the directory of Write.
const Args = "--config.file=prometheus.yml --web.config.file=web.yml --storage.tsdb.path=data"

// Write puts the files of a server at ip into dir. It scrapes targets, and has alerts with their expressions. ca.pem is its CA.
func Write(t testing.TB, dir, ip string, alerts map[string]string, targets ...string) {
	t.Helper()
	check := func(err error) {
		if err != nil {
			t.Fatal(err)
		}
	}
	public, private, err := ed25519.GenerateKey(nil)
	check(err)
	self := &x509.Certificate{NotAfter: time.Now().AddDate(0, 0, 1), IPAddresses: []net.IP{net.ParseIP(ip)}}
	certificate, err := x509.CreateCertificate(rand.Reader, self, self, public, private)
	check(err)
	key, err := x509.MarshalPKCS8PrivateKey(private)
	check(err)
	hash, err := bcrypt.GenerateFromPassword([]byte(Password), bcrypt.MinCost)
	check(err)
	rules := "groups:\n- name: all\n  rules:\n"
	for name, expression := range alerts {
		rules += fmt.Sprintf("  - {alert: %s, expr: %q}\n", name, expression)
	}
	for name, text := range map[string]string{
		"ca.pem":    string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate})),
		"key.pem":   string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})),
		"web.yml":   fmt.Sprintf("tls_server_config: {cert_file: ca.pem, key_file: key.pem}\nbasic_auth_users: {theseus: %q}\n", hash),
		"rules.yml": rules,
		"prometheus.yml": "global: {scrape_interval: 3s, evaluation_interval: 1s}\nrule_files: [rules.yml]\n" +
			"scrape_configs: [{job_name: shop, static_configs: [{targets: [" + strings.Join(targets, ", ") + "]}]}]\n",
	} {
		check(os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
}
