package patch

import (
	"context"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/apt"
	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/dnf"
	"github.com/theseusd/theseus/host/installer"
	"github.com/theseusd/theseus/host/pkgmgr"
)

// TakeOver turns off the other updaters of the enabled host below root. It returns notes for the operator.
func TakeOver(ctx context.Context, root string) (notes []string, err error) {
	const rest = " is off until `theseus host disable`, so this host needs a schedule: see `theseus host schedule`"
	l := OpenLocal(host.Config{Root: root})
	c, err := l.hostConfig()
	if err != nil {
		return nil, err
	}
	if installer.Manager(c) == (dnf.Manager{}) {
		return append([]string{"taken over: dnf-automatic" + rest}, dnf.TakeOverNotes(l.Root)...), pkgmgr.TakeOverDnf(ctx, l.Root)
	}
	if err := pkgmgr.TakeOverApt(l.Root); err != nil {
		return nil, err
	}
	notes = []string{"taken over: unattended-upgrades" + rest}
	if l.Root != "" {
		return notes, nil
	}
	if apt.Unattended(ctx) == nil {
		more, err := apt.TakeOverNotes(ctx, c)
		return append(notes, more...), err
	}
	if err := pkgmgr.EndTakeover(ctx, ""); err != nil {
		return nil, err
	}
	return nil, host.Refused("the host is enabled, but not taken over: /etc/apt/apt.conf, or a file that sorts after %s, "+
		"turns unattended-upgrades on again: remove that setting, and repeat this command", pkgmgr.TakeoverAptFile)
}

// HandBack undoes TakeOver, and opens the withheld versions to other updaters. It returns notes for the operator.
func HandBack(ctx context.Context, root string) (notes []string, err error) {
	root = disk.AbsoluteRoot(root)
	if root == "" { // no other host has bars
		if err := removeBars(); err != nil {
			return nil, err
		}
	}
	taken := !pkgmgr.TakenOverSince(root).IsZero()
	if err := pkgmgr.EndTakeover(ctx, root); err != nil || !taken {
		return nil, err
	}
	return []string{"the host's own automatic updates follow their settings again: " +
		"no first host, approval, blackout, alert or withheld version holds them"}, nil
}

// otherUpdaters announces the programs that install updates without asking the cluster.
func otherUpdaters(ctx context.Context, m pkgmgr.Manager) []string {
	if m == (dnf.Manager{}) {
		return dnf.Automatic()
	}
	return apt.Unattended(ctx)
}
