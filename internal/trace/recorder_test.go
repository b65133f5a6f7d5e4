package trace

import (
	"context"
	"errors"
	"strings"
	"testing"
)

// An incoming trace keeps its caller's sampling decision.
func TestRecorder_Sampling(t *testing.T) {
	all, none := &Recorder{Ratio: 1}, &Recorder{}
	for _, c := range []struct {
		by     *Recorder
		header string
		want   bool
	}{{all, "", true}, {none, "", false}, {nil, "", false}, {none, sent, true}, {nil, sent, false}, {all, strings.TrimSuffix(sent, "1") + "0", false}} {
		p := c.by.Begin(c.header)
		if p.Recorded() != c.want {
			t.Errorf("%v with %q: recorded is %v", c.by, c.header, p.Recorded())
		}
		if c.header == "" && strings.HasSuffix(p.String(), "-01") != c.want {
			t.Errorf("%v passes on %s", c.by, p)
		}
	}
	half, took := &Recorder{Ratio: .5}, 0
	for range 1000 {
		if half.Begin("").Recorded() {
			took++
		}
	}
	if took < 300 || took > 700 { // too wide to fail by chance
		t.Errorf("of 1000 traces %d are recorded, not half", took)
	}
}

func TestStart_NestsSpans(t *testing.T) {
	var got []Span
	r := &Recorder{Ratio: 1, Take: func(s Span) { got = append(got, s) }}
	at := r.Begin(sent)
	ctx, outer := Start(With(t.Context(), at), Internal, "outer")
	_, inner := Start(ctx, Client, "inner")
	inner.Done(errors.New("no"))
	outer.Done(nil)
	if len(got) != 2 || at.Parent() != "b7ad6b7169203331" || got[1].Parent() != at.Span() || got[0].Parent() != got[1].Span() || got[0].Trace() != trace {
		t.Fatalf("got %+v", got)
	}
	if got[0].Failure != "no" || !got[0].Failed || got[1].Failed {
		t.Errorf("failures: %+v", got)
	}
	if p, _ := Of(Unrecorded(ctx)); p.Recorded() || !strings.HasSuffix(p.String(), "-00") || p.Trace() != trace {
		t.Errorf("Unrecorded returned %s", p)
	}
}

func TestStart_UnrecordedSpanDoesNotAllocate(t *testing.T) {
	var none *Recorder
	for name, ctx := range map[string]context.Context{"a request": With(t.Context(), none.Begin(sent)), "no request": t.Context()} {
		if cost := testing.AllocsPerRun(100, func() {
			_, s := Start(ctx, Internal, "it")
			s.Set("key", "value")
			s.Done(nil)
		}); cost != 0 {
			t.Errorf("%s: %v allocations", name, cost)
		}
	}
}
