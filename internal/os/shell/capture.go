package shell

import (
	"io"
	"os"
	"syscall"
	"time"
)

// outputLimit is how many bytes are kept of each stream by default.
const outputLimit = 16 << 10

// output is the end of what a command wrote to one stream.
type output struct {
	text string
	cut  bool // the beginning was dropped
}

// capture reads a pipe and keeps the end.
type capture struct {
	r, w  *os.File
	limit int
	copy  io.Writer // may be nil
	kept  []byte
	cut   bool
	done  chan struct{}
}

func newCapture(limit int, copyTo io.Writer) (*capture, error) {
	r, w, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	c := &capture{r: r, w: w, limit: limit, copy: copyTo, done: make(chan struct{})}
	go func() {
		defer close(c.done)
		io.CopyBuffer(c, struct{ io.Reader }{r}, make([]byte, 4<<10)) // the copy runs until finish stops it
	}()
	return c, nil
}

func (c *capture) Write(p []byte) (int, error) {
	if c.copy != nil {
		c.copy.Write(p) // its failure must not block the command
	}
	c.kept = append(c.kept, p...)
	if over := len(c.kept) - c.limit; over > 0 {
		c.kept, c.cut = c.kept[:copy(c.kept, c.kept[over:])], true
	}
	return len(p), nil
}

// finish returns what was written so far. It does not wait for the end of the pipe, which a
// process in another session may hold open.
func (c *capture) finish() output {
	defer c.r.Close()
	c.w.Close()
	c.r.SetReadDeadline(time.Now())
	<-c.done
	if raw, err := c.r.SyscallConn(); err == nil {
		raw.Control(func(fd uintptr) {
			rest := make([]byte, 64<<10) // the capacity of a pipe
			if n, _ := syscall.Read(int(fd), rest); n > 0 {
				c.Write(rest[:n])
			}
		})
	}
	return output{string(c.kept), c.cut}
}
