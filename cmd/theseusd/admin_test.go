package main

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/theseusd/theseus/internal/testrig/savedas"
)

// as sends a request as the first user and fails unless it is accepted.
func (p *process) as(password, method, path, body string) {
	p.t.Helper()
	r, err := http.NewRequestWithContext(p.t.Context(), method, "https://"+p.api+path, strings.NewReader(body))
	if err != nil {
		p.t.Fatal(err)
	}
	r.SetBasicAuth(adminName, password)
	r.Header.Set("Content-Type", "application/json")
	answer, err := client(testTimeout).Do(r)
	if err != nil {
		p.t.Fatal(err)
	}
	defer answer.Body.Close()
	if output, err := io.ReadAll(answer.Body); answer.StatusCode/100 != 2 {
		p.t.Fatalf("%s %s: response %s %s %v", method, path, answer.Status, output, err)
	}
}

func TestAdminPassword_FileRemoved(t *testing.T) {
	p := newProcess(t)
	file := filepath.Join(p.data(), adminPassword)
	log, _ := p.logFile()
	p.start(log)
	p.healthy()
	raw, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	first := strings.TrimSpace(string(raw))
	p.as(first, "POST", "/api/v3/profiles", `{"Name":"web"}`) // the records change, and the password does not
	p.stop()
	if _, err := os.Stat(file); err != nil {
		t.Errorf("the password was not changed: %v", err)
	}
	p.start(log)
	p.healthy()
	p.as(first, "PUT", "/api/v3/users/"+adminName+"/password", fmt.Sprintf(`{"Password":%q}`, first+"!"))
	p.until("the file to go", func() error {
		if _, err := os.Stat(file); !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("it is there: %v", err)
		}
		return nil
	})
	p.as(first+"!", "GET", "/api/v3/info", "")
	p.stop()
}

// `echo "$PASSWORD"` writes an empty line if the variable is unset.
func TestAdminPassword_EmptyLine(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, adminPassword), []byte("\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	password, err := writtenPassword(dir)
	if again, bad := writtenPassword(dir); err != nil || bad != nil || password == "" || again != password {
		t.Errorf("the password is %q and then %q: %v", password, again, errors.Join(err, bad))
	}
}

func TestWrittenPassword_Encodings(t *testing.T) {
	dir := t.TempDir()
	for form, raw := range savedas.Forms("correct horse\n") {
		if err := os.WriteFile(filepath.Join(dir, adminPassword), raw, 0o600); err != nil {
			t.Fatal(err)
		}
		if got, err := writtenPassword(dir); got != "correct horse" || err != nil {
			t.Errorf("%s: %q, %v", form, got, err)
		}
	}
}
