package target

import (
	"testing"

	"github.com/theseusd/theseus/model"
)

func TestShortID(t *testing.T) {
	const short = "01a2ce1f0b7d"
	up := &model.Upgrade{ID: short + "-ABCDEFGHIJKLMNOPQRSTUVWXYZ", Runs: 2}
	for name, want := range map[string]bool{short: true, short + "-2": true, short + "-3": false, short[:11]: false, "": false} {
		if Names(name, up) != want {
			t.Errorf("%q: want %v", name, want)
		}
	}
	twins := []*model.Upgrade{up, {ID: short + "-234567GHIJKLMNOPQRSTUVWXYZ"}}
	if CheckUnique(short, twins) == nil || CheckUnique(up.ID, twins) != nil || CheckUnique(short, twins[:1]) != nil {
		t.Error("only the short ID of two runs is ambiguous")
	}
}
