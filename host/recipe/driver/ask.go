package driver

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"time"
)

// GetOK is a probe that returns an error unless a URL answers with a status below 400.
func (in *Instance) GetOK(ctx context.Context, url string) error {
	ctx, cancel := in.Request(ctx)
	defer cancel()
	return RepeatIfLimited(ctx, func(ctx context.Context) error { return in.get(ctx, url) })
}

// get sends one request. CURL_CA_BUNDLE names a further CA.
func (in *Instance) get(ctx context.Context, url string) error {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return err
	}
	if password, has := r.URL.User.Password(); has {
		r.SetBasicAuth(r.URL.User.Username(), password)
	}
	config, err := TLSFiles{CA: in.Getenv("CURL_CA_BUNDLE")}.Config(r.URL.Hostname())
	if err != nil {
		return err
	}
	answer, err := (&http.Transport{TLSClientConfig: config}).RoundTrip(r)
	if err != nil {
		return err
	}
	answer.Body.Close()
	return StatusError(answer)
}

// Reacts ends a connection, and waits until the other side sends anything or ends it too. The kernel accepts
// connections also for a server that hangs.
func Reacts(conn *net.TCPConn, limit time.Duration) error {
	defer conn.Close()
	conn.CloseWrite() // fails only if the other side has reacted already
	conn.SetDeadline(time.Now().Add(limit))
	if _, err := conn.Read(make([]byte, 1)); os.IsTimeout(err) {
		return fmt.Errorf("%s accepts a connection, but does not react within %v", conn.RemoteAddr(), limit)
	}
	return nil
}

// NewFile returns the new version of a host's file. A unit may name it through a link such as /sbin.
func (in *Instance) NewFile(path string) string {
	tree := cmp.Or(in.Getenv("THESEUS_NEW"), "/")
	if _, err := os.Stat(filepath.Join(tree, path)); err != nil {
		if dir, err := filepath.EvalSymlinks(filepath.Dir(path)); err == nil {
			path = filepath.Join(dir, filepath.Base(path))
		}
	}
	return filepath.Join(tree, path)
}

// RunNew runs the new version of a program, with the environment and in the directory of the unit.
func (in *Instance) RunNew(ctx context.Context, program string, args ...string) error {
	cmd := exec.CommandContext(ctx, in.NewFile(program), args...)
	cmd.Env, cmd.Dir = append(os.Environ(), in.Next.Env...), in.Next.Dir
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: %s", cmd.Path, err, out)
	}
	return nil
}

// Seconds returns a time that the env file states in seconds, or else the default.
func (in *Instance) Seconds(key string, byDefault time.Duration) (time.Duration, error) {
	text := in.Getenv(key)
	if text == "" {
		return byDefault, nil
	}
	n, err := strconv.ParseFloat(text, 64)
	if err != nil || !(n >= 0 && n <= 86400) {
		return 0, fmt.Errorf("%s in %s is %q: write a number of seconds, up to 86400", key, in.EnvFile(), text)
	}
	return time.Duration(n * float64(time.Second)), nil
}
