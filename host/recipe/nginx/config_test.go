package nginx

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
)

func TestSites(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{
		"nginx.conf": "stream { server { listen 5432; listen 53 udp; } }\r\nhttp {\r\n # server { listen 1; }\r\n log_format x '{ \"a\": ${uri}; }'; include *.site; }",
		"a.site":     `server { server_name _; location / { if (-f /var/www/maintenance.html) { return 503; } } }`,
		"b.site": `server { listen unix:/run/s; listen [::]:443 ssl; listen 443 quic; listen 10.0.0.1 proxy_protocol; server_name .shop.example;
			location = /ready { if ( -f /run/out ) { return 503; } } }`,
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	config, err := readConfig(filepath.Join(dir, "nginx.conf"), dir, 0)
	var got []string
	for _, s := range config.sites() {
		got = append(got, fmt.Sprint(s, " ", s.name, " ", s.drainFile))
	}
	want := []string{"https://[::1]:443/ready shop.example /run/out", "http://127.0.0.1:80/  ", "tcp://10.0.0.1:80/ready shop.example /run/out", "tcp://127.0.0.1:5432/  "}
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("got %q, %v; want %q", got, err, want)
	}
}
