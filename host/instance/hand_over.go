package instance

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/recipe"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/internal/os/shell"
	"github.com/theseusd/theseus/model/manifest"
)

// HandOver implements host.System.
func HandOver(ctx context.Context, l records.Local, name, image string, to host.Successors) (host.Result, error) {
	file := l.Service(name).EnvFile()
	if err := checkPeers(file, to.Addresses); err != nil {
		return host.Result{Failure: fmt.Sprintf("hand-over was not run: %v: correct %s", err, file)}, nil
	}
	var words []string
	for _, address := range to.Addresses {
		words = append(words, address.WithZone("").String()) // drop the IPv6 zone, which may hold arbitrary text
	}
	env := []string{"THESEUS_SUCCESSORS=" + strings.Join(words, " "), fmt.Sprint("THESEUS_DONE=", to.Done)}
	if to.MayStrand {
		env = append(env, recipe.MayStrandKey+"=yes")
	}
	return run(ctx, l, name, image, manifest.HandOver, env...)
}

// checkPeers refuses a successor outside THESEUS_PEERS, if the env file sets that. The root helper does not
// know the cluster's members, so only root can limit the addresses at which a hand-over command logs in.
func checkPeers(envFile string, successors []netip.Addr) error {
	env, err := shell.ReadEnv(envFile)
	if err != nil {
		return err
	}
	for _, line := range slices.Backward(env) { // the last assignment counts
		if peers, set := strings.CutPrefix(line, "THESEUS_PEERS="); set {
			return checkAmong(peers, successors)
		}
	}
	return nil
}

func checkAmong(peers string, successors []netip.Addr) error {
	var networks []netip.Prefix
	for word := range strings.FieldsSeq(strings.ReplaceAll(peers, ",", " ")) {
		if address, err := netip.ParseAddr(word); err == nil {
			networks = append(networks, netip.PrefixFrom(address, address.BitLen()))
		} else if network, err := netip.ParsePrefix(word); err == nil {
			networks = append(networks, network)
		} else {
			return fmt.Errorf("%.64q in THESEUS_PEERS is neither an IP address nor a network", word)
		}
	}
	for _, address := range successors {
		address = address.WithZone("").Unmap()
		if !slices.ContainsFunc(networks, func(n netip.Prefix) bool { return n.Contains(address) }) {
			return fmt.Errorf("the successor %s is not among THESEUS_PEERS", address)
		}
	}
	return nil
}
