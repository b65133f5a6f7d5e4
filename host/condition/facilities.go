package condition

import (
	"context"
	"errors"
	"maps"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/theseusd/theseus/internal/text/lazyregexp"
)

// This file records what all services of a host rely on: its addresses, routing, resolver, disk space and fstab.
// Other programs change these too, so a loss is only a warning, unless NetworkLosses has it too.

const (
	programLimit = 20 * time.Second
	resolver     = "/etc/resolv.conf"

	listAddresses = "ip -oneline address show scope global"
)

// output runs a program that changes nothing. It returns "" if the host lacks the program, and notes a failure as a defect.
func (c *Condition) output(ctx context.Context, line string) string {
	ctx, cancel := context.WithTimeout(ctx, programLimit)
	defer cancel()
	words := strings.Fields(line)
	out, err := exec.CommandContext(ctx, words[0], words[1:]...).Output()
	if err != nil && !errors.Is(err, exec.ErrNotFound) {
		c.Defects[line] = "`" + line + "` fails"
	}
	return string(out)
}

// addDefects needs the mounts.
func (c *Condition) addDefects() error {
	text, _ := os.ReadFile(resolver) // it may be a dangling link
	if !regexp.MustCompile(`(?m)^nameserver\s`).Match(text) {
		c.Defects[resolver] = resolver + " names no name server"
	}
	for dir, m := range c.Mounts {
		if m.full(dir) {
			c.Defects[dir] = dir + " is full"
		}
	}
	problems, _, err := fstabProblems()
	maps.Copy(c.Defects, problems)
	c.BadFstab = slices.Sorted(maps.Keys(problems))
	return err
}

// full reports whether a local file system has less than 1 % left. The server of another one may hang.
func (m Mount) full(dir string) bool {
	if m.ReadOnly || !slices.Contains([]string{"ext2", "ext3", "ext4", "xfs", "btrfs", "zfs", "vfat", "tmpfs"}, m.Type) {
		return false
	}
	var stat unix.Statfs_t
	return unix.Statfs(dir, &stat) == nil && exhausted(stat)
}

func exhausted(stat unix.Statfs_t) bool {
	return stat.Bavail*100 < stat.Blocks || stat.Ffree*100 < stat.Files
}

// addRouting adds the fixed addresses, the gateways, and the rules and routes of policy routing.
func (c *Condition) addRouting(ctx context.Context) {
	defects := len(c.Defects)
	links := c.output(ctx, "ip -oneline link show")
	addresses := c.output(ctx, listAddresses)
	rules := c.output(ctx, "ip -4 rule")
	routes := c.output(ctx, "ip -oneline route show table all")
	c.Network.NoRouting = links == "" || len(c.Defects) > defects
	rules += c.output(ctx, "ip -6 rule") // it fails on a kernel without IPv6
	if !c.Network.NoRouting {
		usable := c.Network.addLinks(links)
		c.Network.addRoutes(routes, usable)
		c.Network.addAddresses(addresses, usable, c.movesAddresses())
		c.Network.addRules(rules)
		c.Additional = additionalAddresses(addresses)
	}
	for line := range strings.Lines(addresses) {
		if f := strings.Fields(line); len(f) > 3 && !fleetingDevice.MatchString(f[1]) && !slices.Contains(f, "dynamic") {
			c.Addresses = append(c.Addresses, f[3])
		}
	}
	for line := range strings.Lines(rules) {
		if f := strings.Fields(line); len(f) > 1 { // the priority depends on the order of creation
			c.Routing = append(c.Routing, "routing rule "+strings.Join(f[1:], " "))
		}
	}
	for line := range strings.Lines(routes) {
		f := strings.Fields(line)
		switch table := wordAfter(f, "table"); {
		case table == "local", fleetingDevice.MatchString(wordAfter(f, "dev")):
		case table != "":
			c.Routing = append(c.Routing, "route to "+f[0]+" in table "+table)
		case strings.HasPrefix(line, "default via ") && wordAfter(f, "proto") != "ra":
			c.Routing = append(c.Routing, "gateway "+wordAfter(f, "via"))
		}
	}
	slices.Sort(c.Routing)
	c.Routing = slices.Compact(c.Routing)
}

func wordAfter(words []string, key string) string {
	if i := slices.Index(words, key); i >= 0 && i+1 < len(words) {
		return words[i+1]
	}
	return ""
}

func (c Condition) lostFacilities(before Condition) (all []Loss) {
	for _, name := range slices.Sorted(maps.Keys(c.Defects)) {
		if name != SSHDTest && before.Defects[name] != c.Defects[name] && !c.Ignores(name) {
			all = append(all, warning(name, c.Defects[name], c.holdForDefect(name, before)))
		}
	}
	for _, address := range before.Addresses {
		bare, _, _ := strings.Cut(address, "/")
		if !slices.Contains(c.Addresses, address) && !before.movesAddresses() && !c.listed(bare) {
			all = append(all, Loss{Name: address, Text: "the address " + address + " is gone", Kind: Warning})
		}
	}
	for _, entry := range before.Routing {
		if _, found := slices.BinarySearch(c.Routing, entry); !found {
			all = append(all, Loss{Name: entry, Text: "the " + entry + " is gone", Kind: Warning})
		}
	}
	return all
}

// holdForDefect leaves out the resolver, which is a part of the network, and a file system that was full when it was mounted.
func (c Condition) holdForDefect(name string, before Condition) Hold {
	_, mounted := c.Mounts[name]
	_, wasMounted := before.Mounts[name]
	newMount := mounted && !wasMounted && !slices.Contains(c.BadFstab, name)
	return holdsIf(before.Defects[name] == "" && name != resolver && !newMount)
}

// addressMover also matches instances such as vip-manager@15-main.service and k3s-agent.service.
var addressMover = lazyregexp.New(`^(keepalived|pacemaker|vip-manager|ctdb|ucarp|kubelet|k3s|rke2)([@-].*)?\.service$`)

// movesAddresses reports whether the host may pass a virtual address to another one.
func (c Condition) movesAddresses() bool { return len(c.Movers()) > 0 }
