package port

import (
	"context"
	"errors"
	"net"
	"os"
	"testing"
	"time"
)

func TestGreeting_RaftGoesFirst(t *testing.T) {
	ca, members := newCA(t), roster{}
	a, b := open(t, ca, members, "a", true), open(t, ca, members, "b", true)
	run(a, b)
	for range greetingsAtOnce {
		b.port.greetings <- struct{}{}
	}
	_, err := a.port.Dial(t.Context(), members["b"], ProtocolRaft, "b")
	must(t, err)
	short, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
	defer cancel()
	if _, err := a.port.Dial(short, members["b"], ProtocolCall, "b"); !errors.Is(err, context.DeadlineExceeded) && !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("a call without a slot: got %v, want a timeout", err)
	}
	<-b.port.greetings
	for range 2 {
		_, err = a.port.Dial(t.Context(), members["b"], ProtocolCall, "b")
		must(t, err)
	}
}

func TestGreeting_StalledClient(t *testing.T) {
	server, client := net.Pipe()
	defer client.Close()
	g := &greeting{Conn: server, slots: make(chan struct{}, 1)}
	must(t, g.AwaitTurn(t.Context(), []string{ProtocolCall}))
	go g.Write([]byte("hello"))
	_, err := client.Read(make([]byte, 1))
	if must(t, err); len(g.slots) > 0 {
		t.Error("a client that stops reading keeps its slot")
	}
}
