package unit

import (
	"context"
	"slices"
	"strings"
)

// Wake starts an idle service whose socket listens, as its next client would. It does not wait for the start.
func (u Unit) Wake(ctx context.Context) error {
	ctx, b, end := u.session(ctx)
	defer end()
	if p, err := b.single(ctx, u.Name, ofUnit, "ActiveState"); err != nil || !p.in("inactive") {
		return err
	}
	g := b.graph(ctx)
	p := g.unit(u.Name)
	idle := p.in("inactive") && p.text("LoadState") == "loaded" && g.startedBySocket(u.Name)
	listens := func(socket string) bool { return g.unit(socket).active() }
	if !idle || p.flag("RefuseManualStart") || !slices.ContainsFunc(p.units("TriggeredBy"), listens) {
		return g.err
	}
	return u.explain(ctx, "start", b.enqueue(ctx, u.Name))
}

// hasPort reports whether a socket unit listens on the network. The other addresses are paths, abstract names and netlink groups.
func (p properties) hasPort() bool {
	return slices.ContainsFunc(p.rows("Listen"), func(row []any) bool {
		address := field[string](row, 1)
		return strings.Contains(address, ":") && !strings.ContainsAny(address[:1], "/@")
	})
}
