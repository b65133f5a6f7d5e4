package control

import (
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
)

func TestRequest_DependsOnProtocolLevel(t *testing.T) {
	for _, c := range []struct {
		body    string
		level   int
		soak    time.Duration
		refused bool
	}{
		{`{}`, 3, 0, false},
		{`{}`, 4, DefaultSoak, false},
		{`{"soak":"0s"}`, 3, 0, false},
		{`{"soak":"30m"}`, 3, 0, true},
		{`{"soak":"1m"}`, 4, time.Minute, false},
		{`{"stall":"1m"}`, 4, DefaultSoak, true},
		{`{"stall":"1m"}`, 5, DefaultSoak, false},
	} {
		request, err := ParseStart([]byte(c.body), time.Now())
		if err != nil {
			t.Fatal(err)
		}
		options, found := request.atLevel(model.Cluster{Level: c.level}, &model.Upgrade{})
		if options.Soak != c.soak || c.refused != (len(found) > 0) {
			t.Errorf("%s at level %d: soak %s, findings %v", c.body, c.level, options.Soak, found)
		}
	}
}

func TestAtLevel_ObserverWaves(t *testing.T) {
	o := StartRequest{Options: model.Options{More: map[string]string{model.OptionMaxUnavailable: "3"}}}
	for level, refusals := range map[int]int{10: 1, 11: 0} {
		if _, found := o.atLevel(model.Cluster{Level: level}, &model.Upgrade{}); len(found) != refusals {
			t.Errorf("level %d: %v", level, found)
		}
	}
}
