package setup

import (
	"context"
	"fmt"
	"slices"

	"github.com/theseusd/theseus/model"
)

// RecommendedVoters is the number of voters from which a joining host becomes an observer.
const RecommendedVoters = 5

// The values of Join.Role.
const (
	Voter    = "voter"
	Observer = "observer"
)

// environment returns the daemon's environment file for a join. Without a role, the settings observer and max-voters
// of the configuration win: the daemon ignores max-voters if observer is set.
func (j Join) environment(c *Config) []byte {
	text := fmt.Appendf(nil, "THESEUS_JOIN=%q\nTHESEUS_JOIN_TOKEN=%q\n", j.URL, j.Token)
	switch {
	case j.Role != "":
		return fmt.Appendf(text, "THESEUS_OBSERVER=%t\n", j.Role == Observer)
	case c.limitsVoters:
		return text
	}
	return fmt.Appendf(text, "THESEUS_MAX_VOTERS=%d\n", RecommendedVoters)
}

// DescribeRole returns a sentence on the role of this host's member, or "" if it needs no mention. It returns a
// Conflict problem if the member has another role than join asks for.
func DescribeRole(ctx context.Context, c *Config, join Join) (string, error) {
	api, err := localClient(c)
	if err != nil {
		return "", err
	}
	defer api.Close()
	var info model.Info
	if _, err := api.Read(ctx, "info", nil, &info); err != nil {
		return "", err
	}
	var peers []model.Peer
	if _, err := api.Read(ctx, "system/consensus/peers", nil, &peers); err != nil {
		return "", err
	}
	return describeRole(peers, info.LocalID, join.Role)
}

func describeRole(peers []model.Peer, self, asked string) (string, error) {
	const change = "To change its role, use `theseus system ha role`"
	voters := 0
	for _, p := range peers {
		if p.Voter {
			voters++
		}
	}
	votes := slices.ContainsFunc(peers, func(p model.Peer) bool { return p.ConsensusID == self && p.Voter })
	switch {
	case votes && asked == Observer, !votes && asked == Voter:
		return "", model.Problemf(model.Conflict, "this host is a member already, and is no %s. %s", asked, change)
	case !votes && asked != Observer:
		return fmt.Sprintf("this host is an observer: it does everything but vote and lead, and the cluster has %d voters. %s", voters, change), nil
	case votes && voters > RecommendedVoters:
		return fmt.Sprintf("this host is one of %d voters, and more than %d slow every write. %s", voters, RecommendedVoters, change), nil
	}
	return "", nil
}
