package main

import (
	"os"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/theseusd/theseus/internal/testrig/fault"
)

// These hooks turn a test build (make build FAULT=KIND) into a bad release, which passes its
// self-check and fails afterwards. In a normal build they do nothing.

// faultAtStart exits with FAULT=exit-early and hangs with FAULT=hang-early. Nothing is open yet, so queued
// clients lose no requests.
func faultAtStart() {
	switch {
	case fault.Is("exit-early"):
		os.Exit(4)
	case fault.Is("hang-early"):
		select {}
	}
}

// faultWhenServing ends the process with FAULT=exit, panic or segv.
func faultWhenServing() {
	switch {
	case fault.Is("exit"):
		os.Exit(3)
	case fault.Is("panic"):
		go func() { panic("this build was made with FAULT=panic") }()
	case fault.Is("segv"):
		syscall.Kill(os.Getpid(), syscall.SIGSEGV)
		select {}
	}
}

// hangsAt is when a build with FAULT=hang-late hangs.
var hangsAt atomic.Pointer[time.Time]

// faultInLoop hangs the main loop with FAULT=hang-late, a few seconds after the member has joined. The
// process stays alive and its sockets stay open.
func faultInLoop() {
	if !fault.Is("hang-late") {
		return
	}
	at := time.Now().Add(2 * time.Second)
	hangsAt.CompareAndSwap(nil, &at)
	if time.Now().After(*hangsAt.Load()) {
		select {}
	}
}
