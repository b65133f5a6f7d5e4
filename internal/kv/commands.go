package kv

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
)

// direct ignores the proxy variables of the environment.
var direct = &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 64}, Timeout: 2 * requestTimeout}

// call sends a request and returns the status and body of the response.
func call(ctx context.Context, client *http.Client, method, url, body string) (int, string, error) {
	request, err := http.NewRequestWithContext(ctx, method, url, strings.NewReader(body))
	if err != nil {
		return 0, "", err
	}
	response, err := client.Do(request)
	if err != nil {
		return 0, "", err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	return response.StatusCode, string(text), err
}

// callInstance calls an instance. Any status but 200 is an error.
func callInstance(method, address, path, body string) (string, error) {
	status, text, err := call(context.Background(), direct, method, "http://"+address+path, body)
	if err == nil && status != http.StatusOK {
		err = fmt.Errorf("%s: %s", address, strings.TrimSpace(text))
	}
	return text, err
}

func (c config) do(method, path, body string) error {
	_, err := callInstance(method, c.address, path, body)
	return err
}

func (c config) print(path string) error {
	text, err := callInstance(http.MethodGet, c.address, path, "")
	if err == nil {
		fmt.Println(text)
	}
	return err
}

func (c config) put(key, value string) error {
	return c.do(http.MethodPut, "/keys/"+url.PathEscape(key), value)
}

func (c config) get(key string) error  { return c.print("/keys/" + url.PathEscape(key)) }
func (c config) runningVersion() error { return c.print("/version") }
func (c config) healthy() error        { return c.do(http.MethodGet, "/health", "") }
func (c config) leader() error         { return c.do(http.MethodGet, "/leader", "") }
func (c config) handOver() error       { return c.do(http.MethodPost, "/hand-over", "") }

// safeToStop succeeds if the other healthy instances are a majority, or if there are no others.
func (c config) safeToStop() error {
	var healthy int
	var unhealthy []error
	for _, peer := range c.peers {
		if peer == c.address {
			continue
		}
		if _, err := callInstance(http.MethodGet, peer, "/health", ""); err != nil {
			unhealthy = append(unhealthy, err)
		} else {
			healthy++
		}
	}
	if len(c.peers) > 1 && healthy <= len(c.peers)/2 {
		return errors.Join(fmt.Errorf("only %d of %d instances would remain healthy", healthy, len(c.peers)), errors.Join(unhealthy...))
	}
	return nil
}

// drainFile makes /ready answer 503 while it exists, so a drain outlasts a restart.
func (c config) drainFile() string { return filepath.Join(c.data, "drained") }

func (c config) drain() error { return os.WriteFile(c.drainFile(), nil, 0o644) }

func (c config) undrain() error {
	if err := os.Remove(c.drainFile()); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// check reads this host's data with this build, and changes nothing.
func (c config) check() error {
	f, err := os.Open(c.journalFile())
	if err != nil {
		return err
	}
	defer f.Close()
	_, _, err = replay(f)
	return err
}

func (c config) backup(file string) error {
	text, err := callInstance(http.MethodGet, c.address, "/keys", "")
	if err != nil {
		return err
	}
	return os.WriteFile(file, []byte(text), 0o600)
}
