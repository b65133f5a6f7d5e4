package main

import (
	"bytes"
	"encoding/pem"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
)

// recording is a server that plays canned API responses, one per line:
//
//	METHOD PATH STATUS [BODY|@FILE]
//	METHOD PATH drop
//
// PATH is relative to /api/v3. Responses to the same request are played in order, and the last one repeats.
// "drop" closes the connection. $URL in a body is replaced with the server's URL. RECHECK in place of the
// method and path matches the status read that precedes an action. The list of requests leaves out that read,
// and the read of the features with which every command begins.
type recording struct {
	*httptest.Server
	dir string

	mu    sync.Mutex
	lines []string
	asked []string // a line per request: method, path, login, body
}

// usualAnswers are given to requests for which a recording has no line.
var usualAnswers = map[string]string{
	"RECHECK":                    `404 {"Model":"system","Messages":["nothing is staged"],"Code":404}`,
	"GET /features":              `200 [{"name":"level-14"}]`,
	"GET /hosts/status":          `200 {}`,
	"GET /runs?consistent=false": `200 []`,
}

func play(t interface{ Fatal(...any) }, dir string) *recording {
	text, err := os.ReadFile(filepath.Join(dir, "answers"))
	if err != nil {
		t.Fatal(err)
	}
	r := &recording{dir: dir, lines: strings.Split(strings.TrimSpace(string(text)), "\n")}
	r.Server = httptest.NewUnstartedServer(r)
	r.Config.ErrorLog = log.New(io.Discard, "", 0)
	r.StartTLS()
	ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: r.Certificate().Raw})
	if err := os.WriteFile(filepath.Join(dir, "ca.pem"), ca, 0o600); err != nil {
		t.Fatal(err)
	}
	return r
}

func (r *recording) ServeHTTP(w http.ResponseWriter, req *http.Request) {
	body, err := io.ReadAll(req.Body)
	if err != nil {
		panic(http.ErrAbortHandler)
	}
	key := req.Method + " " + strings.TrimPrefix(req.URL.RequestURI(), "/api/v3")
	if req.Header.Get("Cache-Control") == "no-cache" {
		key = "RECHECK"
	}
	who := login(req)
	if shown := req.Header.Get("X-Theseus-Confirm"); shown != "" {
		who += " confirming:" + shown
	}
	line := r.next(key, fmt.Sprintf("%s %s %s", key, who, digest(body)))
	if line == "" {
		line = usualAnswers[key]
	}
	status, answer, _ := strings.Cut(line, " ")
	code, err := strconv.Atoi(status)
	if err != nil {
		panic(http.ErrAbortHandler) // the line says "drop", or no line matches
	}
	if name, file := strings.CutPrefix(answer, "@"); file {
		text, err := os.ReadFile(filepath.Join(r.dir, name))
		if err != nil {
			panic(err)
		}
		answer = string(text)
	}
	answer = strings.ReplaceAll(answer, "$URL", r.URL)
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Content-Length", strconv.Itoa(len(answer)))
	w.WriteHeader(code)
	io.WriteString(w, answer)
}

func login(req *http.Request) string {
	if user, password, ok := req.BasicAuth(); ok {
		return user + ":" + password
	}
	return strings.ReplaceAll(req.Header.Get("Authorization"), " ", ":")
}

// digest abbreviates a long body for the list of requests.
func digest(body []byte) string {
	if len(body) > 200 {
		return fmt.Sprintf("%d bytes", len(body))
	}
	return string(bytes.TrimSpace(body))
}

// next returns the next unplayed response for key.
func (r *recording) next(key, asked string) string {
	r.mu.Lock()
	defer r.mu.Unlock()
	if key != "RECHECK" && key != "GET /features" {
		r.asked = append(r.asked, strings.TrimSpace(asked))
	}
	found, at, more := "", -1, false
	for i, line := range r.lines {
		if rest, fits := strings.CutPrefix(line, key+" "); fits {
			more = at >= 0
			if more {
				break
			}
			found, at = rest, i
		}
	}
	if more {
		r.lines = append(r.lines[:at:at], r.lines[at+1:]...)
	}
	return found
}

func (r *recording) requests() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return strings.Join(r.asked, "\n") + "\n"
}

// record sets up canned responses for a test without a script.
func record(t *testing.T, lines ...string) *recording {
	t.Helper()
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "answers"), []byte(strings.Join(lines, "\n")), 0o600); err != nil {
		t.Fatal(err)
	}
	r := play(t, dir)
	t.Cleanup(r.Close)
	return r
}
