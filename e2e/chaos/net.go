package main

import (
	"fmt"
	"os/exec"
	"strings"

	"github.com/theseusd/theseus/e2e/lab"
)

// network is a bridge with one network namespace per member. Clients connect from the bridge's address.
type network struct{ place, members int }

func ip(args ...string) error { return command("ip", args...) }

func command(name string, args ...string) error {
	out, err := exec.Command(name, args...).CombinedOutput()
	if err != nil {
		return fmt.Errorf("%s %s: %w: %s", name, strings.Join(args, " "), err, strings.TrimSpace(string(out)))
	}
	return nil
}

func (n network) bridge() string         { return fmt.Sprintf("br%d", n.place) }
func (n network) namespace(i int) string { return fmt.Sprintf("p%dn%d", n.place, i+1) }
func (n network) veth(i int) string      { return "v" + n.namespace(i) }
func (n network) host(i int) string      { return fmt.Sprintf("10.99.%d.%d", n.place, i+1) }
func (n network) gateway() string        { return fmt.Sprintf("10.99.%d.254/24", n.place) }
func (n network) inside(i int) []string {
	return []string{"nsenter", "--net=/run/netns/" + n.namespace(i)}
}
func (n network) of(m *lab.Member) int { return int(m.Name[1] - '1') }
func (n network) others(i int) (peers []int) {
	for k := 1; k < n.members; k++ {
		peers = append(peers, (i+k)%n.members)
	}
	return peers
}

// create creates the network; drop removes it.
func (n network) create() error {
	steps := [][]string{
		{"link", "add", n.bridge(), "type", "bridge"},
		{"addr", "add", n.gateway(), "dev", n.bridge()},
		{"link", "set", n.bridge(), "up"},
	}
	for i := range n.members {
		s := n.namespace(i)
		steps = append(steps, [][]string{
			{"netns", "add", s},
			{"link", "add", n.veth(i), "type", "veth", "peer", "name", "eth0", "netns", s},
			{"link", "set", n.veth(i), "master", n.bridge(), "up"},
			{"-n", s, "addr", "add", n.host(i) + "/24", "dev", "eth0"},
			{"-n", s, "link", "set", "lo", "up"},
			{"-n", s, "link", "set", "eth0", "up"},
		}...)
	}
	for _, s := range steps {
		if err := ip(s...); err != nil {
			return err
		}
	}
	return nil
}

func (n network) drop() {
	for i := range n.members {
		ip("netns", "del", n.namespace(i)) // this also removes its veth
		ip("link", "del", n.veth(i))
	}
	ip("link", "del", n.bridge())
}

// attach gives a member its own namespace and addresses.
func (n network) attach(m *lab.Member) {
	i := n.of(m)
	m.API, m.Raft, m.Under = n.host(i)+":8092", n.host(i)+":8093", n.inside(i)
}

// cut is a kind of network partition.
type cut string

const (
	cutAll  cut = "from everybody"
	cutPeer cut = "from its peers"                   // clients still reach it
	cutOut  cut = "so that no peer receives from it" // incoming packets still arrive
	cutIn   cut = "so that it receives from no peer" // outgoing packets still arrive
)

func cuts() []cut { return []cut{cutAll, cutPeer, cutOut, cutIn} }

// sever partitions member i from the network; join restores all its links.
func (n network) sever(i int, c cut) error {
	if c == cutAll {
		return ip("link", "set", n.veth(i), "down")
	}
	for _, peer := range n.others(i) {
		if c != cutIn {
			if err := ip("-n", n.namespace(i), "route", "replace", "blackhole", n.host(peer)); err != nil {
				return err
			}
		}
		if c != cutOut {
			if err := ip("-n", n.namespace(peer), "route", "replace", "blackhole", n.host(i)); err != nil {
				return err
			}
		}
	}
	return nil
}

func (n network) join(i int) error {
	for _, peer := range n.others(i) {
		ip("-n", n.namespace(i), "route", "del", "blackhole", n.host(peer))
		ip("-n", n.namespace(peer), "route", "del", "blackhole", n.host(i))
	}
	return ip("link", "set", n.veth(i), "up")
}
