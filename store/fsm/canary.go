package fsm

import "github.com/theseusd/theseus/model"

// CanaryWrite is written through an upgraded member and read through another, to show that the new version's
// writes replicate.
type CanaryWrite struct {
	Canary model.Canary `json:"canary"`
}

func writeCanary(e entry, c CanaryWrite) error {
	return e.put(bucketRecords, keyCanary, c.Canary)
}

// Canary returns the last canary write. ok is false if there is none.
func (v *View) Canary() (c model.Canary, ok bool, err error) {
	return get[model.Canary](v.tx, bucketRecords, keyCanary)
}
