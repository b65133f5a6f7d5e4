package binary

import (
	"context"
	"fmt"
	"io"
	"os"
	"syscall"
)

// Standby is a watcher started ahead of an attempt, because starting a watcher during the turn would delay
// the restart by about 100 ms. It is idle until Follow is called, and exits when this process exits or calls
// exec.
type Standby struct {
	started chan struct{} // closed once the fields below are set
	conn    *os.File      // socket to the watcher
	err     error         // why the watcher could not be started
}

// standbyFlag starts a watcher as a standby. It may change, because a daemon passes it only to its own
// binary.
const standbyFlag = "--standby"

// StandBy starts a standby watcher in the background; see StartWatcher. The caller must call End or Follow.
func StandBy(path string, sockets map[string]syscall.Conn) *Standby {
	s := &Standby{started: make(chan struct{})}
	go func() {
		defer close(s.started)
		s.conn, s.err = start(path, SelfPath, sockets, standbyFlag)
	}()
	return s
}

// Follow makes the standby monitor this process for the open attempt, and waits for its confirmation. It can
// be called once.
func (s *Standby) Follow() error {
	<-s.started
	err := s.err
	if err == nil {
		if _, err = s.conn.WriteString(begin); err == nil {
			return awaitReady(s.conn)
		}
		s.conn.Close()
	}
	return fmt.Errorf("activate the standby watcher: %w", err)
}

// End stops the standby without waiting for it.
func (s *Standby) End() {
	go func() {
		if <-s.started; s.err == nil {
			s.conn.Close()
		}
	}()
}

const begin = "f" // tells a standby to start monitoring

// awaitBegin waits for the begin message. It returns false if the socket is closed or ctx is done.
func awaitBegin(ctx context.Context, conn io.Reader) bool {
	heard := make(chan bool, 1)
	go func() {
		word := make([]byte, len(begin))
		_, err := io.ReadFull(conn, word)
		heard <- err == nil && string(word) == begin
	}()
	select {
	case yes := <-heard:
		return yes
	case <-ctx.Done():
		return false
	}
}
