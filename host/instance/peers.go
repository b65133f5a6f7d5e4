package instance

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/recipe"
	"github.com/theseusd/theseus/model/manifest"
)

const maxPeers = 256

// addPeers completes a probe with the addresses that a recipe's service lists for its cluster.
func (r Runner) addPeers(ctx context.Context, envFile string, m manifest.Service, p *host.Probe) {
	call, isRecipe := recipeCall(m)
	if !isRecipe || !recipe.KnowsCluster(recipe.Of(m)) {
		return
	}
	line := call + " " + recipe.Peers
	m.Commands = map[manifest.Command]string{recipe.Peers: line}
	text, err := r.remembered(ctx, envFile, line, p, func() (string, error) {
		o := r.Run(context.WithoutCancel(ctx), m, recipe.Peers)
		return o.Stdout + "\n", o.Err() // an empty text would be no answer
	})
	if err == nil {
		p.Peers, err = parsePeers(text)
	}
	p.ListsPeers = err == nil && text != ""
	p.NoPeers = host.ErrorText(err)
}

// parsePeers sorts a list of addresses, and leaves out those that any host may have.
func parsePeers(text string) (string, error) {
	var peers []string
	for word := range strings.FieldsSeq(text) {
		address, err := netip.ParseAddr(word)
		if err != nil {
			return "", errors.New("the output of peers is no list of IP addresses")
		}
		if address.IsGlobalUnicast() {
			peers = append(peers, address.Unmap().WithZone("").String())
		}
	}
	slices.Sort(peers)
	peers = slices.Compact(peers)
	if len(peers) > maxPeers {
		return "", fmt.Errorf("the output of peers has more than %d addresses", maxPeers)
	}
	return strings.Join(peers, " "), nil
}
