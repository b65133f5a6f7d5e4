package cluster

import (
	"testing"
	"time"
)

func TestAgreedTime_NeedsMajority(t *testing.T) {
	of := func(hours ...int) (all []clockReading) {
		for _, h := range hours {
			all = append(all, clockReading{name: "other", ahead: time.Duration(h) * time.Hour})
		}
		return all
	}
	for _, c := range []struct {
		what     string
		readings []clockReading
		members  int
		wrong    bool // the local clock is wrong
		unknown  bool // no majority agrees
	}{
		{"alone", nil, 1, false, false},
		{"all agree", of(0, 0), 3, false, false},
		{"one other is wrong", of(0, 50), 3, false, false},
		{"the local clock is wrong", of(50, 50), 3, true, false},
		{"two are apart", of(50), 2, false, true},
		{"all are apart", of(50, -50), 3, false, true},
		{"one is apart and one down", of(50), 3, false, true},
		{"one agrees and one is down", of(0), 3, false, false},
		{"two against two", of(0, 50, 50), 4, false, true},
		{"three against two", of(0, 50, 50, 50), 5, true, false},
	} {
		group := agreedClocks(c.readings, c.members)
		if (group == nil) != c.unknown || c.wrong == (withSelf(group) || group == nil) {
			t.Errorf("%s: got the group %+v", c.what, group)
		}
	}
}
