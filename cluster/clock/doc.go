// Package clock detects a wrong local clock by asking the other members for the time. If a clock is
// off by days, the others' certificates look expired to the member, and its renewed certificate
// looks not yet valid to them. While a majority agrees on a different time, the member uses that
// time for certificates and for judging proposals, and for nothing else. It never sets the system
// clock.
package clock
