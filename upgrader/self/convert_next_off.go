//go:build !era

package self

import (
	"context"

	"github.com/theseusd/theseus/upgrader/ledger"
)

// mark does nothing without the era tag; see convert_next_era.go.
func (c *Converter) mark(context.Context, ledger.Picture) (bool, error) { return false, nil }
