// Package clock detects a wrong local clock by asking the other members for the time. If a member's clock is
// off by days, the other members' certificates look expired to it, and its renewed certificate looks not yet
// valid to them. While a majority agrees on a different time, the member uses that time, but only for
// certificates and for checking proposals. It never sets the system clock.
package clock
