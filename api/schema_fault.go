//go:build fault

package api

import (
	"encoding/json"

	"github.com/theseusd/theseus/internal/testrig/fault"
)

// MarshalJSON makes a build with FAULT=schema break API compatibility: its info response lacks one
// field and changes the type of another.
func (d described) MarshalJSON() ([]byte, error) {
	if !fault.Is("schema") {
		type plain described
		return json.Marshal(plain(d))
	}
	return json.Marshal(map[string]any{"version": d.Version, "id": d.ID, "features": d.Features, "errors": d.Errors, "api_port": "many"})
}
