package ledger

import (
	"slices"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/store/fsm"
)

// ReadLeftOut returns the reasons for the updates that a run has left out, as they were at its end. It returns none for
// a run that is still open to change. The run may be nil.
func ReadLeftOut(v *fsm.View, up *model.Upgrade) (model.LeftOutReasons, error) {
	if !kind.Of(up).TakesHost || up.Ended == "" {
		return model.LeftOutReasons{}, nil
	}
	if up.Result != nil && up.Result.LeftOut != nil {
		return *up.Result.LeftOut, nil
	}
	// Before protocol level 13 they were not recorded. An entry that was made later cannot be among them.
	all, err := v.LeftOutReasons(up)
	all.Withheld = slices.DeleteFunc(all.Withheld, func(w model.Withheld) bool { return w.Run != up.ID && w.At > up.Ended })
	return all, err
}
