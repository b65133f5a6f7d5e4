package main

import (
	"strings"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
)

func TestClaims_Outages(t *testing.T) {
	cluster := &lab.Network{Hosts: []*lab.Host{{Name: "n1"}, {Name: "n2"}}}
	for story, want := range map[string]struct{ oneAtATime, oneHost bool }{
		"":                                  {false, false},
		"n1:stop":                           {false, true},
		"n1:stop n1:ready n1:stop n1:ready": {true, true},
		"n1:stop n1:ready n2:stop n2:ready": {true, false},
		"n1:stop n2:stop n1:ready n2:ready": {false, false},
	} {
		var events lab.Events
		for step := range strings.FieldsSeq(story) {
			host, verb, _ := strings.Cut(step, ":")
			events = append(events, lab.Event{Host: host, Name: verb + " etcd"})
		}
		if err := claim("one at a time", nil, wantOut(events, cluster, 1)); (err == nil) != want.oneAtATime {
			t.Errorf("%q: one at a time: %v", story, err)
		}
		if err := stoppedOne(events); (err == nil) != want.oneHost {
			t.Errorf("%q: one host: %v", story, err)
		}
	}
}
