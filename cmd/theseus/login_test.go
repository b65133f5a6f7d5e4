package main

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"math/big"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/model"
)

// The user is asked about the CA once. No credentials are sent until it is accepted.
func TestLogin_AsksToTrustCA(t *testing.T) {
	dir := t.TempDir()
	answers := "GET /healthz 200 {}\nGET /info 200 {\"ha_id\":\"lab\"}\nGET /users/eve/token?ttl=28800 200 {\"Token\":\"abc\"}\nGET /system/consensus/peers 200 [{\"Name\":\"n1\"}]\nGET /system/consensus/ca 200 []\n"
	if err := os.WriteFile(filepath.Join(dir, "answers"), []byte(answers), 0o600); err != nil {
		t.Fatal(err)
	}
	r := play(t, dir)
	defer r.Close()
	env := []string{"HOME=" + dir, "THESEUS_CA_CERT="}

	k := startSession(t, r, env, "login")
	k.expect("has a CA that is not known here:")
	sum := sha256.Sum256(r.Certificate().Raw)
	k.expect("sha256 Fingerprint=" + strings.ReplaceAll(fmt.Sprintf("% X", sum), " ", ":"))
	k.expect("Trust it from now on? (yes or no) [no]: ")
	k.typed("\n")
	if code := k.waitExit(); code != 1 || r.requests() != "GET /healthz\n" {
		t.Errorf("exit code %d after\n%s", code, r.requests())
	}

	k = startSession(t, r, env, "login")
	k.expect("[no]: ")
	k.typed("yes\n")
	k.expect("User [admin]: ")
	k.typed("eve\n")
	k.expect("Password of eve: ")
	k.awaitEchoOff()
	k.typed("hush\n")
	k.expect("logged in to 127.0.0.1 as eve")
	k.expect("the cluster has 1 member")
	if code := k.waitExit(); code != 0 {
		t.Errorf("exit code %d:\n%s", code, k.all)
	}

	k = startSession(t, r, env, "login")
	k.expect("User [eve]: ") // the user name and the CA are remembered
	k.typed("\n")
	k.expect("Password of eve: ")
	k.awaitEchoOff()
	k.typed("hush\n")
	if code := k.waitExit(); code != 0 {
		t.Errorf("exit code %d:\n%s", code, k.all)
	}

	// The name now belongs to another cluster's context, which is kept if the user answers "no".
	book := filepath.Join(dir, ".config", "theseus", "contexts.json")
	was, err := os.ReadFile(book)
	if err != nil {
		t.Fatal(err)
	}
	others := strings.ReplaceAll(string(was), `"lab"`, `"prod"`)
	others = others[:strings.Index(others, `"ca"`)] + others[strings.Index(others, `"user"`):]
	if err := os.WriteFile(book, []byte(others), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, answer := range []string{"no", "yes"} {
		k = startSession(t, r, env, "login", "--ca-cert", filepath.Join(dir, "ca.pem"), "--user", "eve")
		k.expect("Password of eve: ")
		k.awaitEchoOff()
		k.typed("hush\n")
		k.expect("context 127.0.0.1 refers to another cluster")
		k.expect("from now on? (yes or no) [no]: ")
		k.typed(answer + "\n")
		code := k.waitExit()
		if now, err := os.ReadFile(book); err != nil || (code == 0) != (answer == "yes") || (string(now) == others) != (answer == "no") {
			t.Errorf("after %s: exit code %d, %v, %s", answer, code, err, now)
		}
	}
}

// An unsaved token would stay valid, with no way to log out.
func TestLogin_RevokesUnsavedToken(t *testing.T) {
	dir := t.TempDir()
	answers := "GET /info 200 {}\nGET /users/admin/token?ttl=28800 200 {\"Token\":\"abc\"}\nGET /system/consensus/peers 200 []\nGET /system/consensus/ca 200 []\nDELETE /users/admin/tokens/current 200 {}\n"
	if err := os.WriteFile(filepath.Join(dir, "answers"), []byte(answers), 0o600); err != nil {
		t.Fatal(err)
	}
	r := play(t, dir)
	defer r.Close()
	lock := filepath.Join(dir, ".config", "theseus", "contexts.json.lock")
	r.Config.Handler = http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		if strings.HasSuffix(q.URL.Path, "/token") { // no file can be written from now on
			if err := os.Remove(lock); err != nil {
				t.Error(err)
			}
			if err := os.Mkdir(lock, 0o700); err != nil {
				t.Error(err)
			}
		}
		r.ServeHTTP(w, q)
	})
	env := []string{"HOME=" + dir, "THESEUS_KEY=admin:secret"}
	k := startSession(t, r, env, "login")
	k.expect("write the contexts")
	if code := k.waitExit(); code != 1 || !strings.HasSuffix(r.requests(), "DELETE /users/admin/tokens/current Bearer:abc\n") {
		t.Errorf("exit code %d after\n%s", code, r.requests())
	}
	before := r.requests()
	k = startSession(t, r, env, "login")
	k.expect("write the contexts")
	if code := k.waitExit(); code != 1 || strings.Contains(strings.TrimPrefix(r.requests(), before), "token") {
		t.Errorf("exit code %d after\n%s", code, r.requests())
	}
}

func TestLogin_SkipsDeadMember(t *testing.T) {
	dir := t.TempDir()
	answers := "GET /healthz 200 {}\nGET /info 200 {}\nGET /users/admin/token?ttl=28800 200 {\"Token\":\"abc\"}\nGET /system/consensus/peers 200 []\nGET /system/consensus/ca 200 []\n"
	if err := os.WriteFile(filepath.Join(dir, "answers"), []byte(answers), 0o600); err != nil {
		t.Fatal(err)
	}
	r := play(t, dir)
	defer r.Close()
	const nobody = "https://127.0.0.1:1"
	k := startSession(t, r, []string{"HOME=" + dir, "THESEUS_KEY=admin:secret", "THESEUS_ENDPOINT=" + nobody + "," + r.URL}, "login")
	k.expect("logged in to ")
	if code := k.waitExit(); code != 0 {
		t.Errorf("exit code %d:\n%s", code, k.all)
	}
}

// A CA file may lack its final newline after an edit or a copy. That matters during a rotation, when there are
// two CAs.
func TestLogin_AcceptsCAWithoutFinalNewline(t *testing.T) {
	r := record(t, "GET /info 200 {}", "GET /users/admin/token?ttl=28800 200 {\"Token\":\"abc\"}", "GET /system/consensus/peers 200 []", "GET /system/consensus/ca 200 @cas")
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	made := &x509.Certificate{SerialNumber: big.NewInt(1)}
	next, err := x509.CreateCertificate(rand.Reader, made, made, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	both, err := json.Marshal([]model.CA{{Certificate: string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: next}))}})
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(r.dir, "ca.pem")
	current, err := os.ReadFile(file)
	err = errors.Join(err, os.WriteFile(file, bytes.TrimSpace(current), 0o600), os.WriteFile(filepath.Join(r.dir, "cas"), both, 0o600))
	if err != nil {
		t.Fatal(err)
	}
	env := map[string]string{"HOME": r.dir, "THESEUS_KEY": "admin:secret"}
	for _, args := range [][]string{{"login", r.URL, "--ca-cert", file}, {"info", "get"}} {
		var output bytes.Buffer
		a := &cli.App{Stdout: &output, Stderr: &output, Env: func(name string) string { return env[name] }}
		if code := execute(t.Context(), a, args); code != 0 {
			t.Errorf("%s: exit code %d: %s", args, code, &output)
		}
	}
}
