package client

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
)

// Via returns a client for the member with the given name or ID, with the same credentials and TLS
// settings. It looks the member up through c.
func (c *Client) Via(ctx context.Context, member string) (*Client, error) {
	var peers []model.Peer
	if _, err := c.Read(ctx, "system/consensus/peers", nil, &peers); err != nil {
		return nil, fmt.Errorf("look up member %s: %w", member, err)
	}
	i := slices.IndexFunc(peers, func(p model.Peer) bool { return p.Name == member || p.ConsensusID == member })
	if i < 0 {
		return nil, model.Problemf(model.NotFound, "there is no member %q at %s; the members are %s", member, c.Endpoint(), named(peers))
	}
	via, err := c.at(peers[i].ApiUrl)
	if err != nil {
		return nil, fmt.Errorf("contact member %s: %w", member, err)
	}
	return via, nil
}

func named(peers []model.Peer) string {
	var names []string
	for _, p := range peers {
		names = append(names, p.Name)
	}
	natural.Sort(names)
	return strings.Join(names, ", ")
}
