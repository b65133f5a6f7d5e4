package port

import (
	"context"
	"errors"
	"net"
	"syscall"
	"time"

	"github.com/theseusd/theseus/internal/os/sleep"
)

// Refuses reports whether a member's host refuses connections, which means that the member's process has
// exited. A member that is re-executing keeps its listener, so connections to it are not refused.
func (c *Calls) Refuses(ctx context.Context, member string) bool {
	to, err := c.address(member)
	if err != nil {
		return false
	}
	for range 2 { // try twice: an exiting process may close its listener after its connections
		conn, err := (&net.Dialer{}).DialContext(ctx, "tcp", to)
		if err != nil {
			return errors.Is(err, syscall.ECONNREFUSED)
		}
		conn.Close()
		if !sleep.For(ctx, closingLimit) {
			return false
		}
	}
	return false
}

const closingLimit = 20 * time.Millisecond
