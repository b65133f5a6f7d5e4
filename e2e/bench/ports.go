package main

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/internal/os/sleep"
)

// portPace is the pause between two connections to a watched port.
const portPace = 100 * time.Millisecond

// watchPorts connects to some addresses until end is called. end returns the mean time for which one took no connection.
func watchPorts(ctx context.Context, dial lab.Dialer, addresses []string) (end func() time.Duration) {
	watching, stop := context.WithCancel(ctx)
	var closed atomic.Int64
	var watchers sync.WaitGroup
	for _, address := range addresses {
		watchers.Go(func() {
			for last := time.Now(); sleep.For(watching, portPace); last = time.Now() {
				if !accepts(ctx, dial, address) {
					closed.Add(int64(time.Since(last)))
				}
			}
		})
	}
	return func() time.Duration {
		stop()
		watchers.Wait()
		return time.Duration(closed.Load() / int64(len(addresses)))
	}
}

func accepts(ctx context.Context, dial lab.Dialer, address string) bool {
	ctx, cancel := context.WithTimeout(ctx, 2*portPace)
	defer cancel()
	conn, err := dial(ctx, "tcp", address)
	if err == nil {
		conn.Close()
	}
	return err == nil
}
