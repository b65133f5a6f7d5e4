package rollout

import "testing"

func TestDecide_FirstMatchWins(t *testing.T) {
	over := func(limit int) func(int) bool { return func(n int) bool { return n > limit } }
	rows := []Row[int, string]{
		When("every member", "it is more than ten", over(10), "much"),
		When("the leader", "it is more than one", over(1), "some"),
	}
	for n, want := range map[int]string{11: "much", 2: "some", 0: ""} {
		if got := Decide(rows, n); got != want {
			t.Errorf("Decide(%d) = %q, want %q", n, got, want)
		}
	}
	want := "| who | when | then |\n|---|---|---|\n" +
		"| every member | it is more than ten | much |\n| the leader | it is more than one | some |\n"
	if got := Markdown(rows); got != want {
		t.Errorf("drawn as\n%s\nwant\n%s", got, want)
	}
}
