package lab

import (
	"net/http"
	"strings"
	"testing"
)

// clientAfter returns a client whose first n requests succeeded.
func clientAfter(n int) *loadClient {
	t := &loadClient{profile: "p", every: 2}
	next := t.next("")
	for i := range n {
		next(i)
		t.accept(i, Answer{Status: http.StatusOK, Body: []byte(`{"Name":"p"}`)})
	}
	return t
}

// storedParams returns the params that a cluster would hold if it lost none of the client's writes.
func storedParams(t *loadClient) map[string]int {
	params := map[string]int{}
	for i, value := range t.acked {
		if value != 0 {
			params["p"+string(rune('0'+i))] = value
		}
	}
	return params
}

func TestLoad_FindsLostWrite(t *testing.T) {
	w := clientAfter(9) // five writes: 1, 3, 5, 7, 9
	if err := w.lost(storedParams(w)); err != nil {
		t.Errorf("nothing is lost: %v", err)
	}
	params := storedParams(w)
	params["p4"] = 0
	if err := w.lost(params); err == nil || !strings.Contains(err.Error(), "param p4: 9 was acknowledged, but the value is 0") {
		t.Errorf("a lost write was not found: %v", err)
	}
}

func TestLoad_UnacknowledgedWrite(t *testing.T) {
	w := clientAfter(9)
	w.next("")(10)
	params := storedParams(w)
	if err := w.lost(params); err != nil {
		t.Errorf("the write was not applied: %v", err)
	}
	params["p5"] = 11
	if err := w.lost(params); err != nil {
		t.Errorf("the write was applied: %v", err)
	}
	params["p5"] = 12
	if err := w.lost(params); err == nil {
		t.Error("a value that was never sent was accepted")
	}
}

func TestLoad_StallCountsWritesOnly(t *testing.T) {
	addr, ca := server(t, ok)
	c := client(addr, ca)
	c.Writes = func(n int) bool { return n == 19 }
	got := runFor(t, c, 20)
	if got.Stall <= got.Gap {
		t.Errorf("19 reads come before the first write, but the stall is %s and the gap %s", got.Stall, got.Gap)
	}
}
