package pki

import (
	"sync"
	"time"
)

// Clock gives the time against which a member checks the validity of certificates and the timestamps of
// proposals.
type Clock struct {
	Wall func() time.Time // the local clock; nil means time.Now

	mu        sync.Mutex // guards the fields below
	peerTime  time.Time  // the other members' time at sampledAt; zero if the local clock is right
	sampledAt time.Time
}

// Own returns the local clock's time, even if it is wrong.
func (c *Clock) Own() time.Time {
	if c.Wall != nil {
		return c.Wall()
	}
	return time.Now()
}

// Now returns the time to use. After Follow has set the other members' time, Now ignores the wall clock,
// which may be corrected at any moment.
func (c *Clock) Now() time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.peerTime.IsZero() {
		return c.Own()
	}
	return c.peerTime.Add(time.Since(c.sampledAt))
}

// Following reports whether the clock uses the other members' time.
func (c *Clock) Following() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return !c.peerTime.IsZero()
}

// Follow sets the clock to the other members' current time. The zero time switches back to the local clock.
func (c *Clock) Follow(peerTime time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.peerTime, c.sampledAt = peerTime, time.Now()
}
