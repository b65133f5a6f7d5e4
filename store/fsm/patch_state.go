package fsm

import "github.com/theseusd/theseus/model"

// OpHostState records how well a host is patched.
const OpHostState Op = "host.state"

// HostState is the body of OpHostState.
type HostState struct {
	Member string            `json:"member"`
	State  *model.PatchState `json:"state,omitempty"` // nil if the host is no longer enabled
}

func patchStateKey(member string) []byte { return []byte("patch-state/" + member) }

// PatchState returns the state of a member's host, or nil if that is not enabled.
func (v *View) PatchState(member string) (*model.PatchState, error) {
	s, ok, err := get[model.PatchState](v.tx, bucketRecords, patchStateKey(member))
	if err != nil || !ok {
		return nil, err
	}
	return &s, nil
}

func putPatchState(e entry, c HostState) error {
	if _, err := NewView(e.tx).Member(c.Member); err != nil {
		return err
	}
	if c.State == nil {
		return e.drop(bucketRecords, patchStateKey(c.Member))
	}
	return put(e.tx, bucketRecords, patchStateKey(c.Member), *c.State)
}
