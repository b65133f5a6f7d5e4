package natural

import (
	"strings"
	"testing"
)

func TestList_CountsTheRest(t *testing.T) {
	items := []string{"a", "b", "c"}
	for limit, want := range map[int][2]string{
		1: {"a and 2 more", "a; and 2 more"},
		2: {"a, b and 1 more", "a; b; and 1 more"},
		3: {"a, b, c", "a; b; c"},
	} {
		got := [2]string{List(items, limit), strings.Join(First(items, limit), "; ")}
		if got != want || strings.Join(items, "") != "abc" {
			t.Errorf("limit %d of %q: got %q, want %q", limit, items, got, want)
		}
	}
}
