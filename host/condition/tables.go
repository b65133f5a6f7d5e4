package condition

import (
	"strings"

	"github.com/theseusd/theseus/internal/text/lazyregexp"
)

// This file counts the lasting rules of each firewall table. An update may reword or move a rule, so only their number is compared.

var (
	// banRule matches the chains of tools that open or close the firewall for one client, and a rule that shuts out one address.
	banRule = lazyregexp.New(`(?i)f2b|fail2ban|crowdsec|sshguard|miniupnpd|fwknop|keepalived|reqid|` +
		`(-s \S+/(32|128)|saddr [\da-f.:]+) .*\b(drop|reject)\b`)
	// engineRule finds the name of a program that makes rules for its guests.
	engineRule = lazyregexp.New(`docker|netavark|podman|cni|kube|cali|cilium|flannel|libvirt|lx[cd]|incus`)
	// guestDevice matches a rule for one guest, or for a network that ends with its guests.
	guestDevice = lazyregexp.New(`br-[0-9a-f]{12}|veth|vnet\d|tap\d+i\d`)
	// earlyDrop matches a rule of the table raw that drops the packets of all devices but one.
	earlyDrop = lazyregexp.New(`^ip6? raw prerouting .*(! -i|iifname !=) .*\bdrop$`)
	// guestAddress matches those rules of an engine that serve one guest.
	guestAddress = lazyregexp.New(`dnat|-[sd] \S+/(32|128)|[sd]addr [\da-f.:]+ `)
)

func (n *Network) countRules(chain string, rules []string) {
	table := chain[:strings.LastIndex(chain, " ")]
	for _, rule := range rules {
		rule = strings.ToLower(chain + " " + rule)
		switch engine := engineRule.FindString(rule); {
		case banRule.MatchString(rule), guestDevice.MatchString(rule), isHairpin(strings.Fields(rule)), guardsGuest(rule):
		case engine == "":
			text := "the firewall has lost rules in the table " + table
			n.Parts[text] = Part{Kind: Firewall, Rules: n.Parts[text].Rules + 1}
		case !guestAddress.MatchString(rule):
			n.Parts["the firewall has lost the rules of "+engine+" in the table "+table] = Part{Kind: Firewall, Engine: engine}
		}
	}
}

// isHairpin reports whether a rule lets a container reach its own published port.
func isHairpin(words []string) bool {
	source := wordAfter(words, "-s") + wordAfter(words, "saddr")
	return source != "" && source == wordAfter(words, "-d")+wordAfter(words, "daddr")
}

// guardsGuest reports whether a rule keeps other devices from a container's address, or from its port on loopback.
// Docker adds one to the table raw for each, and names neither itself nor its bridge there.
func guardsGuest(rule string) bool {
	return earlyDrop.MatchString(rule) && guestAddress.MatchString(rule)
}

// engineRests reports whether an engine needs no rules until its next container starts.
func (c Condition) engineRests(engine string) bool {
	switch engine {
	case "netavark", "podman", "cni":
		return !c.Podman
	case "docker":
		return c.Units["docker.service"].Idle
	}
	return false
}
