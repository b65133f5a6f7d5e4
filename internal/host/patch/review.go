package patch

import (
	"context"

	"github.com/theseusd/theseus/internal/host"
)

// Review implements host.System.
func (l Local) Review(context.Context, string) (host.Review, error) {
	return host.Review{Unknown: "this root helper does not look for withdrawn updates"}, nil
}
