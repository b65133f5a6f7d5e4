package port

import (
	"context"
	"fmt"
	"sync"
)

// dialsAtOnce limits concurrent dials to one member. After a leader change, every waiting write needs a
// connection. With more than handshakesFromOne dials at once, the receiver would drop handshakes, including
// Raft's.
const dialsAtOnce = handshakesFromOne / 4

// dials limits dials per member, so that an unresponsive member does not delay calls to others.
type dials struct {
	slots sync.Map // from member ID to a chan struct{} used as a semaphore
}

// begin waits for a free dial slot, or until ctx is done. The caller must call end.
func (d *dials) begin(ctx context.Context, member string) (end func(), err error) {
	found, _ := d.slots.LoadOrStore(member, make(chan struct{}, dialsAtOnce))
	slots := found.(chan struct{})
	select {
	case slots <- struct{}{}:
		return func() { <-slots }, nil
	case <-ctx.Done():
		return nil, fmt.Errorf("wait for earlier connection attempts: %w", ctx.Err())
	}
}
