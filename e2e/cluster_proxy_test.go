package e2e

import (
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/theseusd/theseus/e2e/browser"
	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/internal/localrun"
)

// startNginxProxy runs nginx with the configuration of docs/install.md in front of the first member of c. It
// returns the proxy as a lab.Member, and the proxy's certificate file.
func startNginxProxy(t *testing.T, c *lab.Cluster) (proxy *lab.Member, cert string) {
	t.Helper()
	dir := t.TempDir()
	server := httptest.NewTLSServer(nil) // only its certificate is used, which names 127.0.0.1
	server.Close()
	cert = filepath.Join(dir, "theseus.crt")
	check(t, os.WriteFile(cert, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}), 0o600))
	key := must[[]byte](t)(x509.MarshalPKCS8PrivateKey(server.TLS.Certificates[0].PrivateKey))
	check(t, os.WriteFile(filepath.Join(dir, "theseus.key"), pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}), 0o600))

	port := must[*os.File](t)(localrun.ReservePort("127.0.0.1"))
	t.Cleanup(func() { port.Close() })
	_, block, _ := strings.Cut(string(must[[]byte](t)(os.ReadFile(filepath.Join(builder.Root(), "docs", "install.md")))), "```nginx\n")
	block, _, _ = strings.Cut(block, "```")
	block = strings.NewReplacer("listen 443", "listen "+port.Name(), "/etc/nginx/theseus-ca.pem", c.CAFile, "/etc/nginx", dir).Replace(block)
	block = regexp.MustCompile(`n\d\.example\.com:8092`).ReplaceAllString(block, c.Members[0].API)
	conf := "daemon off; master_process off; pid pid; events {}\nhttp { access_log off;\n" + block
	for _, kind := range []string{"client_body", "proxy", "fastcgi", "uwsgi", "scgi"} {
		conf += fmt.Sprintf("%s_temp_path %[1]s;\n", kind)
	}
	check(t, os.WriteFile(filepath.Join(dir, "nginx.conf"), []byte(conf+"}\n"), 0o600))

	// Copy nginx to the builder's directory, so that the reaper kills any leftover process.
	program := must[string](t)(builder.Once("nginx", func(path string) error {
		return lab.CopyFile(must[string](t)(exec.LookPath("nginx")), path)
	}))
	args := []string{"-p", dir, "-c", "nginx.conf", "-e", "stderr"}
	must[string](t)(lab.Output(testContext(t), dir, nil, program, append(args, "-t")...))
	nginx := exec.CommandContext(t.Context(), program, args...)
	nginx.Stderr = t.Output()
	check(t, nginx.Start())
	t.Cleanup(func() { nginx.Wait() }) // the error only says that the end of the test killed nginx
	return &lab.Member{Name: c.Members[0].Name, API: port.Name(), Dir: dir}, cert
}

func TestProxy_Nginx(t *testing.T) {
	t.Parallel()
	c := newCluster(t, func(p *lab.Plan) { p.Size, p.Env = 1, []string{"THESEUS_TRUSTED_PROXY=127.0.0.1"} })
	ctx := testContext(t)
	proxy, cert := startNginxProxy(t, c)
	behind := *c
	behind.CAFile, behind.CA = cert, must[*x509.CertPool](t)(lab.Trust(cert))
	check(t, lab.Until(ctx, "nginx to answer", func() (bool, error) {
		_, err := behind.Peers(ctx, proxy)
		return err == nil, err
	}))

	// The package is many times larger than nginx's default limit for a request body.
	must[string](t)(behind.CLI(ctx, proxy, "system", "upgrade", "stage", archive(t, v110)))
	must[string](t)(behind.CLI(ctx, proxy, "system", "upgrade", "unstage"))
	page := dashboard(t, newBrowser(t), proxy, browser.Desk, "admin", adminPassword(t, c))
	check(t, page.Visit("Upgrade"))
	check(t, page.Choose(archive(t, v110)))
	check(t, page.Await("Start the upgrade to 1.1.0"))
	page.Close()

	logIn := func(from, password string) int {
		conn := must[*lab.Conn](t)(lab.DialFrom(ctx, from, proxy.API, behind.CA))
		defer conn.Close()
		r := get("/api/v3/users/admin/token")
		r.Auth = "Basic " + base64.StdEncoding.EncodeToString([]byte("admin:"+password))
		return must[lab.Answer](t)(conn.Do(ctx, r)).Status
	}
	if status := logIn("127.0.0.9", adminPassword(t, c)); status != http.StatusOK {
		t.Fatalf("the login is answered %d", status)
	}
	if a, found := actOf(trail(t, c, c.Members[0]), "token for admin"); !found || a.From != "127.0.0.9" {
		t.Errorf("the login is on record as %+v, not with the address that its failures count for", a)
	}
}
