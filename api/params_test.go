package api

import (
	"fmt"
	"strings"
	"sync"
	"testing"

	"github.com/theseusd/theseus/model"
)

func text(size int) string { return `"` + strings.Repeat("x", size-2) + `"` }

func TestParams_ConcurrentSizeLimit(t *testing.T) {
	m := readyMember(t)
	m.want(t, "POST", "/api/v3/profiles", `{"Name":"p1"}`, 201, "")
	var all sync.WaitGroup
	for i := range 16 {
		all.Go(func() { m.do("POST", fmt.Sprint("/api/v3/profiles/p1/params/k", i), text(apiParamLimit/2)) })
	}
	all.Wait()
	if n := m.do("GET", "/api/v3/profiles/p1", "").Body.Len(); n > model.ProfileLimit+1 || n < model.ProfileLimit/2 {
		t.Errorf("it has %d bytes", n)
	}
}
