package port

import (
	"context"
	"net"
	"slices"
)

// greetingsAtOnce limits the handshakes for calls whose keys are being computed.
const greetingsAtOnce = 2

// greeting is an accepted connection whose handshake yields to those of Raft. After an outage, all members call the
// voters at once, and a request for a vote would otherwise time out behind them.
type greeting struct {
	net.Conn
	slots chan struct{}
	holds bool // only the handshake changes it
}

// AwaitTurn is called when the client's first message has been read.
func (g *greeting) AwaitTurn(ctx context.Context, protocols []string) error {
	if slices.Contains(protocols, ProtocolRaft) {
		return nil
	}
	select {
	case g.slots <- struct{}{}:
		g.holds = true
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Write frees the slot first, so that a client that stalls cannot keep it.
func (g *greeting) Write(p []byte) (int, error) {
	g.free()
	return g.Conn.Write(p)
}

func (g *greeting) free() {
	if g.holds {
		g.holds = false
		<-g.slots
	}
}
