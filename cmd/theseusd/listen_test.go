package main

import (
	"errors"
	"net"
	"syscall"
	"testing"
	"time"

	"github.com/theseusd/theseus/upgrader/self/binary"
)

func TestListen_WaitsForWatcherPort(t *testing.T) {
	kept, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	at := kept.Addr().String()
	if _, err := listener(net.ListenConfig{}, &binary.Inheritance{}, "api", at, 0); !errors.Is(err, syscall.EADDRINUSE) {
		t.Errorf("without an attempt: %v", err)
	}
	time.AfterFunc(100*time.Millisecond, func() { kept.Close() })
	l, err := listener(net.ListenConfig{}, &binary.Inheritance{}, "api", at, time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	l.Close()
}
