package browser

import (
	"bytes"
	"compress/gzip"
	_ "embed"
	"fmt"
	"io"

	"github.com/chromedp/chromedp"
)

//go:embed axe.min.js.gz
var axe []byte

// findings runs axe-core on the page, and returns a line for each serious finding. Without resultTypes it would also
// describe every element that passes, which takes most of its time on a large page.
const findings = `axe.run({resultTypes: ["violations"]}).then(({violations}) => violations
	.filter((found) => ["serious", "critical"].includes(found.impact))
	.map((found) => found.id + ": " + found.help + ": " + found.nodes.map((node) => node.html).join(" ")))`

// Barriers returns the accessibility problems of the current view, for screen reader and keyboard users.
func (p *Page) Barriers() ([]string, error) {
	if err := p.loadAxe(); err != nil {
		return nil, fmt.Errorf("load axe-core: %w", err)
	}
	return chromedp.Run(p.ctx, chromedp.Evaluate[[]string](findings, chromedp.EvalAwaitPromise))
}

// loadAxe loads axe-core, unless the page has it from an earlier check.
func (p *Page) loadAxe() error {
	loaded, err := chromedp.Run(p.ctx, chromedp.Evaluate[bool](`"axe" in window`))
	if err != nil || loaded {
		return err
	}
	packed, err := gzip.NewReader(bytes.NewReader(axe))
	if err != nil {
		return err
	}
	script, err := io.ReadAll(packed)
	if err != nil {
		return err
	}
	return p.do(chromedp.Evaluate[chromedp.Void](string(script)))
}
