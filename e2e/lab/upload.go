package lab

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
)

// Sending is an upload in progress on its own connection, which can be cut at any byte.
type Sending struct {
	conn *Conn
	Sent int64 // bytes of the archive
}

// BeginUpload sends the head of an upload of size bytes that begins at byte at.
func (c *Cluster) BeginUpload(ctx context.Context, m *Member, digest string, at, size int64) (*Sending, error) {
	more := fmt.Sprintf("Content-Length: %d\r\n", size-at)
	if at > 0 {
		more += fmt.Sprintf("Content-Range: bytes %d-%d/%d\r\n", at, size-1, size)
	}
	return c.BeginPost(ctx, m, StagePath+"?sha256="+digest, more)
}

// BeginPost sends the headers of a POST, including the extra header lines in more.
func (c *Cluster) BeginPost(ctx context.Context, m *Member, path, more string) (*Sending, error) {
	conn, err := Dial(ctx, m.API, c.CA)
	if err != nil {
		return nil, err
	}
	_, err = fmt.Fprintf(conn.tls, "POST %s HTTP/1.1\r\nHost: %s\r\nAuthorization: %s\r\n%s\r\n", path, m.API, c.Auth, more)
	return &Sending{conn: conn}, err
}

// Send sends the next bytes.
func (s *Sending) Send(from io.Reader) error {
	n, err := io.Copy(s.conn.tls, from)
	s.Sent += n
	return err
}

// Answer reads the response.
func (s *Sending) Answer() (Answer, error) { return s.conn.Receive("POST") }

// Cut closes the connection.
func (s *Sending) Cut() error { return s.conn.Close() }

// Received returns how many bytes of an upload the cluster has, according to m.
func (c *Cluster) Received(ctx context.Context, m *Member, digest string) (int64, error) {
	a, err := c.Do(ctx, m, Request{Method: "GET", Path: StagePath + "?sha256=" + digest})
	if err != nil {
		return 0, err
	}
	switch a.Status {
	case http.StatusNotFound:
		return 0, nil
	case http.StatusOK:
		var got struct{ Size int64 }
		return got.Size, json.Unmarshal(a.Body, &got)
	}
	return 0, a.Problem()
}

// SendRest uploads the missing part of file through m, and returns the response and the number of bytes sent.
func (c *Cluster) SendRest(ctx context.Context, m *Member, file, digest string) (a Answer, sent int64, err error) {
	f, err := os.Open(file)
	if err != nil {
		return a, 0, err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return a, 0, err
	}
	at, err := c.Received(ctx, m, digest)
	if err != nil {
		return a, 0, err
	}
	s, err := c.BeginUpload(ctx, m, digest, at, info.Size())
	if err != nil {
		return a, 0, err
	}
	defer s.Cut()
	if err := s.Send(io.NewSectionReader(f, at, info.Size()-at)); err != nil {
		return a, s.Sent, err
	}
	a, err = s.Answer()
	return a, s.Sent, err
}

// FileDigest returns the SHA-256 of a file, in hex.
func FileDigest(file string) (string, error) {
	image, err := FileImage(file)
	return strings.TrimPrefix(image, "sha256:"), err
}
