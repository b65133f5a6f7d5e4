package browser

import (
	"context"
	"fmt"
	"time"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"
)

// Browser is one process of Chromium.
type Browser struct {
	ctx   context.Context
	close context.CancelFunc
}

// program is Debian's build of Chromium without windows and tabs, which cost more CPU than the pages do. The script
// of that name in /usr/bin would leave the browser running when it is killed.
const program = "/usr/lib/chromium/chromium-headless-shell"

// Start starts a browser that ends with ctx. It accepts any certificate.
func Start(ctx context.Context) (*Browser, error) {
	options := append(chromedp.DefaultExecAllocatorOptions[:],
		chromedp.ExecPath(program), chromedp.NoSandbox, chromedp.DisableGPU, chromedp.IgnoreCertErrors)
	ctx, stop := chromedp.NewExecAllocator(ctx, options...)
	ctx, end := chromedp.NewContext(ctx)
	b := &Browser{ctx: ctx, close: func() { end(); stop() }}
	if err := chromedp.Do(ctx); err != nil {
		b.close()
		return nil, fmt.Errorf("start Chromium (`make packages` installs it): %w", err)
	}
	return b, nil
}

// Close ends the browser with all its pages.
func (b *Browser) Close() { b.close() }

// Screen describes a display.
type Screen struct {
	Width, Height int64
	Dark          bool
}

// Desktop and phone screens.
var (
	Desk  = Screen{Width: 1280, Height: 800}
	Phone = Screen{Width: 390, Height: 844}
)

// Open opens a page in a new session, without other pages' logins. It requests reduced motion, so that the
// page is stable.
func (b *Browser) Open(url string, on Screen) (*Page, error) {
	p := &Page{origin: url, screen: on}
	p.ctx, p.close = chromedp.NewContext(b.ctx, chromedp.WithNewBrowserContext())
	scheme := "light"
	if on.Dark {
		scheme = "dark"
	}
	err := chromedp.Listen(p.ctx, p.note)
	if err == nil {
		err = chromedp.Do(p.ctx, chromedp.EmulateViewport(on.Width, on.Height))
	}
	if err == nil {
		_, err = chromedp.Call(p.ctx, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{
			Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: scheme}, {Name: "prefers-reduced-motion", Value: "reduce"}}})
	}
	if err == nil {
		err = p.do(chromedp.Navigate(url))
	}
	if err != nil {
		p.close()
		return nil, fmt.Errorf("open %s: %w", url, err)
	}
	return p, nil
}

// waitTimeout is the timeout for waiting on a page.
const waitTimeout = 5 * time.Minute
