package run

import (
	"cmp"
	"context"
	"io"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/cmd/theseus/table"
	"github.com/theseusd/theseus/model"
)

// Patching returns nil if no host is enabled.
func Patching(ctx context.Context, api *client.Client) (*model.Patching, error) {
	p, err := api.Patching(ctx)
	if err != nil || !p.InUse() {
		return nil, err
	}
	return &p, nil
}

// WriteNeeded says whether patching needs a person. A command gets one line of its own, so that it can be copied.
func WriteNeeded(w io.Writer, p model.Patching) {
	if len(p.Calls) == 0 {
		table.Row(w, "needs you", "no")
	}
	for _, call := range p.Calls {
		table.Said(w, "needs you", call.Lead)
		table.Row(w, " ", call.Command)
		for _, choice := range cmp.Or(call.Wait, &model.PatchWait{}).Choices {
			table.Row(w, " ", choice.When+": "+choice.Command)
		}
	}
}
