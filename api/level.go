package api

import (
	"errors"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// requireCommand refuses a feature whose command the cluster's protocol level does not allow yet.
func requireCommand(from fsm.Viewer, op fsm.Op, feature string) error {
	return from.View(func(v *fsm.View) error {
		c, err := v.Cluster()
		if err != nil {
			return err
		}
		if err = fsm.Gate(op, c); errors.Is(err, fsm.ErrGate) {
			return model.Problemf(model.Conflict, "%s is not possible at protocol level %d: complete the upgrade to this version on every member first; `theseus system upgrade status` shows its progress", feature, c.Level)
		}
		return err
	})
}
