package lab

import "time"

// Tallies holds the results of several clients.
type Tallies []Tally

// Requests returns the total number of requests.
func (ts Tallies) Requests() (n int) {
	for _, t := range ts {
		n += t.Requests
	}
	return n
}

// Failed returns how many requests did not get the expected response.
func (ts Tallies) Failed() (n int) {
	for _, t := range ts {
		n += t.Failed
	}
	return n
}

// Failures returns the first failures of each client.
func (ts Tallies) Failures() (all []Failure) {
	for _, t := range ts {
		all = append(all, t.Failures...)
	}
	return all
}

// Of returns the tallies of the clients of addr.
func (ts Tallies) Of(addr string) (some Tallies) {
	for _, t := range ts {
		if t.Addr == addr {
			some = append(some, t)
		}
	}
	return some
}

// LongestGap returns the longest time that any client had no good response. For one member's clients, this is
// its downtime.
func (ts Tallies) LongestGap() (longest time.Duration) {
	for _, t := range ts {
		longest = max(longest, t.Gap)
	}
	return longest
}

// LongestStall returns the longest time that any client had no acknowledged write.
func (ts Tallies) LongestStall() (longest time.Duration) {
	for _, t := range ts {
		longest = max(longest, t.Stall)
	}
	return longest
}

// SlowestRate returns the lowest request rate of any client, per second.
func (ts Tallies) SlowestRate() float64 {
	slowest := 0.0
	for i, t := range ts {
		if r := t.Rate(); i == 0 || r < slowest {
			slowest = r
		}
	}
	return slowest
}
