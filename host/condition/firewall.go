package condition

import (
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/theseusd/theseus/internal/text/lazyregexp"
	"github.com/theseusd/theseus/internal/text/natural"
)

// fleetingRule matches the tables, chains and rules that come and go with containers, virtual machines and bans.
var fleetingRule = lazyregexp.New(`(?i)^\w+ (nat|raw) |docker|netavark|podman|cni|kube|cali|cilium|flannel|libvirt|lx[cd]|incus|` +
	`br-[0-9a-f]{12}|f2b|crowdsec|sshguard`)

// chains holds rules by a name such as "inet filter input".
type chains map[string][]string

func (all chains) add(chain, rule string) { all[chain] = append(all[chain], rule) }

// addFirewall records a digest of each chain that has a rule, or drops by default. Only root may see the rules themselves.
func (c *Condition) addFirewall(ctx context.Context) {
	all := nftChains(c.output(ctx, "nft --stateless --terse list ruleset"))
	for _, family := range []string{"ip", "ip6"} {
		maps.Copy(all, iptablesChains(family, c.output(ctx, family+"tables-save")))
	}
	c.Firewall = map[string]string{}
	for name, rules := range all {
		slices.Sort(rules) // programs add their rules in the order of their starts
		rules = slices.Compact(rules)
		c.Network.countRules(name, rules)
		rules = slices.DeleteFunc(rules, func(rule string) bool { return fleetingRule.MatchString(name + " " + rule) })
		if len(rules) > 0 {
			c.Firewall[name] = fmt.Sprintf("%.8x", sha256.Sum256([]byte(strings.Join(rules, "\n"))))
		}
	}
}

func nftChains(ruleset string) chains {
	all := chains{}
	var table, chain string
	for line := range strings.Lines(ruleset) {
		switch f := strings.Fields(line); {
		case len(f) > 2 && f[0] == "table":
			table = f[1] + " " + f[2]
		case len(f) > 1 && f[0] == "chain":
			chain = f[1]
		case !strings.HasPrefix(line, "\t\t"):
			chain = ""
		case chain != "" && !strings.Contains(line, "policy accept;"):
			all.add(table+" "+chain, strings.Join(f, " "))
		}
	}
	return all
}

func iptablesChains(family, saved string) chains {
	all := chains{}
	var table string
	for line := range strings.Lines(saved) {
		switch f := strings.Fields(line); {
		case line[0] == '*':
			table = family + " " + f[0][1:]
		case len(f) > 1 && line[0] == ':' && f[1] == "DROP":
			all.add(table+" "+f[0][1:], f[1])
		case len(f) > 1 && f[0] == "-A":
			all.add(table+" "+f[1], strings.Join(f, " "))
		}
	}
	return all
}

// ChangedFirewall returns a warning if the lasting rules differ from those of an earlier record.
func (c Condition) ChangedFirewall(before Condition) []Loss {
	names := slices.AppendSeq(slices.Collect(maps.Keys(c.Firewall)), maps.Keys(before.Firewall))
	names = slices.DeleteFunc(names, func(name string) bool { return c.Firewall[name] == before.Firewall[name] })
	if len(names) == 0 {
		return nil
	}
	slices.Sort(names)
	return []Loss{{Name: "firewall", Text: "the firewall's rules have changed in " + natural.List(slices.Compact(names), 3), Kind: Warning}}
}
