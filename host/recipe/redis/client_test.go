package redis

import (
	"errors"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	redigo "github.com/gomodule/redigo/redis"
)

// scripted returns a client of a server that answers each command from a table. It closes a connection after CLIENT KILL.
func scripted(t *testing.T, password string, answers map[string]string) *client {
	l, err := net.Listen("unix", t.TempDir()+"/s")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	serve := func(socket net.Conn) {
		defer socket.Close()
		requests := redigo.NewConn(socket, 0, 0)
		for {
			words, err := redigo.Strings(requests.Receive())
			if err != nil {
				return
			}
			command := strings.Join(words, " ")
			answer, known := answers[command]
			if !known {
				answer = "-ERR unknown command"
			}
			io.WriteString(socket, answer+"\r\n")
			if command == "client kill" {
				return
			}
		}
	}
	go func() {
		for socket, err := l.Accept(); err == nil; socket, err = l.Accept() {
			go serve(socket)
		}
	}()
	return newClient(endpoint{network: "unix", address: l.Addr().String(), password: password}, 5*time.Minute)
}

func TestClient_Login(t *testing.T) {
	for _, login := range []string{"hello 2 auth default p", "auth p"} {
		if err := scripted(t, "p", map[string]string{login: "+OK", "ping": "+PONG"}).do(t.Context(), "ping").Err(); err != nil {
			t.Errorf("%s: %v", login, err)
		}
	}
	err := scripted(t, "p", map[string]string{"auth p": "-WRONGPASS no"}).do(t.Context(), "ping").Err()
	if !hasCode(err, "WRONGPASS") {
		t.Errorf("a wrong password: got %v", err)
	}
}

func TestClient_ClosedConnection(t *testing.T) {
	c := scripted(t, "", map[string]string{"client kill": ":1", "client unpause": "+OK"})
	for _, verb := range []string{"kill", "unpause"} {
		if err := c.do(t.Context(), "client", verb).Err(); err != nil {
			t.Errorf("%s: %v", verb, err)
		}
	}
}

func TestClient_Answers(t *testing.T) {
	c := scripted(t, "", map[string]string{"multi": "+OK", "discard": "+OK", "denied": "-NOPERM no", "get k": "$-1"})
	if err := c.pipeline(t.Context(), []string{"multi"}, []string{"denied"}, []string{"discard"}).Err(); !hasCode(err, "NOPERM") {
		t.Errorf("a refusal within a transaction: got %v", err)
	}
	if err := c.do(t.Context(), "get", "k").Err(); !errors.Is(err, redigo.ErrNil) {
		t.Errorf("no value: got %v", err)
	}
}
