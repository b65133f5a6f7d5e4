package notify

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"mime"
	"net"
	"net/mail"
	"strings"
	"sync"
	"testing"
	"time"
	"unicode"

	"github.com/theseusd/theseus/model"
)

// mailServer accepts mail for every address but refused@example.com, and closes the
// connection at QUIT without an answer.
type mailServer struct {
	url string

	mu       sync.Mutex
	accepted []string
}

func listen(t *testing.T, serve func(net.Conn)) (address string) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			go serve(conn)
		}
	}()
	return l.Addr().String()
}

func newMailServer(t *testing.T) *mailServer {
	s := &mailServer{}
	s.url = "smtp://" + listen(t, s.serve) + "/?from=theseus@example.com"
	return s
}

func (s *mailServer) serve(conn net.Conn) {
	defer conn.Close()
	say := func(text string) { fmt.Fprintf(conn, "%s\r\n", text) }
	say("220 here")
	var text strings.Builder
	for in, data := bufio.NewScanner(conn), false; in.Scan(); {
		switch line := in.Text(); {
		case data && line == ".":
			s.mu.Lock()
			s.accepted = append(s.accepted, text.String())
			s.mu.Unlock()
			text.Reset()
			data = false
			say("250 taken")
		case data:
			text.WriteString(line + "\r\n")
		case line == "DATA":
			data = true
			say("354 go on")
		case line == "QUIT":
			return
		case line == "RCPT TO:<refused@example.com>":
			say("550 unknown")
		default:
			say("250 ok")
		}
	}
}

func (s *mailServer) mails() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.accepted
}

func TestMail_HeadersAndCloseAtQuit(t *testing.T) {
	s, n := newMailServer(t), message()
	n.Text = "failed: \x1b[31mZürich\r\x00 " + strings.Repeat("long ", 500) + "\nsecond line"
	r := model.Receiver{URL: s.url + "&to=root"}
	if err := NewPoster().Send(t.Context(), r, n); err != nil || CheckReceiver(r) != nil || len(s.mails()) != 1 {
		t.Fatalf("%d mails: %v", len(s.mails()), err)
	}
	got, err := mail.ReadMessage(strings.NewReader(s.mails()[0]))
	if err != nil {
		t.Fatal(err)
	}
	subject, err := new(mime.WordDecoder).DecodeHeader(got.Header.Get("Subject"))
	if err != nil || !strings.HasPrefix(subject, "failed: [31mZürich long") || len([]rune(subject)) > subjectLimit || strings.ContainsFunc(subject, unicode.IsControl) {
		t.Errorf("the subject is %q: %v", subject, err)
	}
	body, _ := io.ReadAll(got.Body)
	if !strings.HasPrefix(got.Header.Get("Message-ID"), "<msg_1@") || !strings.Contains(string(body), "second line\r\n\r\nmessage msg_1") {
		t.Errorf("the mail is %s", s.mails()[0])
	}
}

func TestMail_OneRecipientRefused(t *testing.T) {
	s, p := newMailServer(t), NewPoster()
	for range 2 {
		err := p.Send(t.Context(), model.Receiver{URL: s.url + "&to=refused@example.com,ops@example.com"}, message())
		if err == nil || !strings.HasSuffix(err.Error(), "recipient: it answered 550") || len(s.mails()) != 1 {
			t.Errorf("%d mails: %v", len(s.mails()), err)
		}
	}
}

// An abandoned attempt closes its connection, so it can neither deliver late nor block other receivers.
func TestMail_SilentServer(t *testing.T) {
	connected, closed := make(chan struct{}), make(chan struct{})
	silent := model.Receiver{URL: "smtp://" + listen(t, func(conn net.Conn) {
		defer conn.Close()
		connected <- struct{}{}
		io.Copy(io.Discard, conn)
		closed <- struct{}{}
	}) + "/?from=a@example.com&to=b@example.com"}
	p := NewPoster()
	for range 20 {
		ctx, giveUp := context.WithCancel(t.Context())
		go func() { <-connected; giveUp() }()
		if err := p.Send(ctx, silent, message()); err == nil {
			t.Fatal("a silent server has received the message")
		}
		select {
		case <-closed:
		case <-time.After(5 * time.Minute):
			t.Fatal("the connection is still open")
		}
	}
	if err := p.Send(t.Context(), model.Receiver{URL: newMailServer(t).url + "&to=ops@example.com"}, message()); err != nil {
		t.Error(err)
	}
	if limit := PostLimitFor(silent); limit < 30*time.Second {
		t.Errorf("%s is too short for a server that delays its greeting", limit)
	}
}
