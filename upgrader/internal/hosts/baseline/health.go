package baseline

import "context"

// Health is the state of a first host during a bake, apart from its services.
type Health struct {
	Faults  string   `json:"faults,omitempty"`  // the losses that are evidence against the patch
	Units   []string `json:"units,omitempty"`   // the units among them
	Stopped string   `json:"stopped,omitempty"` // describes the units that a person has stopped
	Unsure  string   `json:"unsure,omitempty"`  // why the host cannot be judged yet, as during its boot
	Network string   `json:"network,omitempty"` // the lost routes, rules and firewall tables
	Crashes []string `json:"crashes,omitempty"` // the IDs of its boots since the turn that have ended without a shutdown
}

// Health compares this host with its baseline for the bake of a run.
func (k *Keeper) Health(ctx context.Context, run string) (h Health, err error) {
	h.Faults, err = k.Unrepaired(ctx)
	return h, err
}
