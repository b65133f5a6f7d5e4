package browser

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/cdproto/log"
	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"github.com/theseusd/theseus/internal/os/sleep"
)

// Page is a browser tab with its own session.
type Page struct {
	ctx    context.Context
	close  context.CancelFunc
	origin string
	screen Screen

	mu         sync.Mutex // guards the fields below
	outside    []string   // requests that left the origin
	pageErrors []string
}

// Close closes the page.
func (p *Page) Close() { p.close() }

// note records external requests and errors from the page's events.
func (p *Page) note(event any) {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch e := event.(type) {
	case *network.EventRequestWillBeSent:
		at := e.Request.URL
		if strings.HasPrefix(at, "http") && !strings.HasPrefix(at, p.origin) { // ignore the browser's own data: URLs
			p.outside = append(p.outside, at)
		}
	case *runtime.EventExceptionThrown:
		p.pageErrors = append(p.pageErrors, fmt.Sprintf("%s: %s", e.ExceptionDetails.URL, e.ExceptionDetails.Text))
	case *log.EventEntryAdded:
		if e.Entry.Level == log.EntryLevelError && e.Entry.Source != log.EntrySourceNetwork {
			p.pageErrors = append(p.pageErrors, e.Entry.Text)
		}
	}
}

// Outside returns the page's requests to other origins.
func (p *Page) Outside() []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.outside
}

// Troubles returns exceptions and violations of the page's security policy. Failed requests are not included,
// since the page may expect them.
func (p *Page) Troubles() []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.pageErrors
}

func (p *Page) do(step chromedp.Action[chromedp.Void]) error {
	ctx, cancel := context.WithTimeout(p.ctx, waitTimeout)
	defer cancel()
	return chromedp.Do(ctx, step)
}

// Text returns the page's visible text.
func (p *Page) Text() (string, error) {
	return chromedp.Run(p.ctx, chromedp.Evaluate[string](`document.body?.innerText ?? ""`))
}

// Await waits until the page shows a text. It ignores errors meanwhile, because the page cannot be read while
// it reloads.
func (p *Page) Await(text string) error {
	shown, readErr := "", error(nil)
	for end := time.Now().Add(waitTimeout); time.Now().Before(end); {
		if shown, readErr = p.Text(); strings.Contains(shown, text) {
			return nil
		}
		if !sleep.For(p.ctx, pollInterval) {
			return context.Cause(p.ctx)
		}
	}
	if readErr != nil {
		return fmt.Errorf("wait for %q: read the page: %w", text, readErr)
	}
	return fmt.Errorf("the page never showed %q, but\n%s", text, shown)
}

// pollInterval is the polling interval.
const pollInterval = 100 * time.Millisecond

// Click clicks the button, the link or the fold that has this text, or this label for screen readers.
func (p *Page) Click(text string) error {
	at := fmt.Sprintf(`(//dialog//button | //*[self::button or self::a or self::summary[.=%[1]q]][not(//dialog)])[contains(., %[1]q) or @aria-label=%[1]q][1]`, text)
	if err := p.do(chromedp.Click(at)); err != nil {
		shown, readErr := p.Text()
		return fmt.Errorf("click %q: %w; the page shows\n%s", text, errors.Join(err, readErr), shown)
	}
	return nil
}

// Press is like Click with the keyboard, for a button outside of a dialog. It cannot miss while new answers move that button.
func (p *Page) Press(text string) error {
	at := fmt.Sprintf(`(//button[not(//dialog)][contains(., %[1]q) or @aria-label=%[1]q])[1]`, text)
	if err := p.do(chromedp.SendKeys(at, "\r")); err != nil {
		shown, readErr := p.Text()
		return fmt.Errorf("press %q: %w; the page shows\n%s", text, errors.Join(err, readErr), shown)
	}
	return nil
}

// Visit clicks the tab of another view, and waits until that view is current. If the view is in a group, it
// clicks the group's tab first. The page learns the new address shortly after the click, and shows the old
// view until then.
func (p *Page) Visit(link string) error {
	tab := fmt.Sprintf(`//nav/a[.=%q]`, link)
	group := fmt.Sprintf(`//header/nav/a[. = %s/parent::nav/@aria-label]`, tab)
	// An open dialog would take the click.
	err := p.do(chromedp.Click(fmt.Sprintf(`(%s[not(../@hidden)] | %s[%[1]s/../@hidden])[1][not(//dialog)]`, tab, group)))
	if err == nil {
		err = p.do(chromedp.Click(tab))
	}
	if err != nil {
		return fmt.Errorf("visit %q: %w", link, err)
	}
	return p.AwaitView(link)
}

// AwaitView waits until the page marks the link with this text as the current view.
func (p *Page) AwaitView(link string) error {
	if err := p.do(chromedp.WaitVisible(fmt.Sprintf(`//a[@aria-current="page"][contains(., %q)]`, link))); err != nil {
		return fmt.Errorf("wait for the view %q: %w", link, err)
	}
	return nil
}

// Type types into the field of this name.
func (p *Page) Type(field, text string) error {
	if err := p.do(chromedp.SendKeys(chromedp.CSS(fmt.Sprintf("[name=%s]", field)), text)); err != nil {
		return fmt.Errorf("type into %s: %w", field, err)
	}
	return nil
}

// Fill replaces the text of a field in the open dialog. It also sets a date, or the choice of a list.
func (p *Page) Fill(field, text string) error {
	at := fmt.Sprintf("dialog[open] [name=%s]", field)
	if err := p.do(chromedp.WaitVisible(chromedp.CSS(at))); err != nil {
		return fmt.Errorf("fill in %s: %w", field, err)
	}
	_, err := p.Value(fmt.Sprintf(`["input", "change"].map((type) =>
		Object.assign(document.querySelector(%q), {value: %q}).dispatchEvent(new Event(type, {bubbles: true})))`, at, text))
	return err
}

// Mark clicks the first check box in the open dialog whose label has this text.
func (p *Page) Mark(label string) error {
	if err := p.do(chromedp.Click(fmt.Sprintf(`(//dialog//label[contains(., %q)]/input[@type="checkbox"])[1]`, label))); err != nil {
		return fmt.Errorf("mark %q: %w", label, err)
	}
	return nil
}

// Confirm clicks a button of the open dialog, and waits until the dialog has closed. A refusal that it shows is an error.
func (p *Page) Confirm(button string) error {
	err := p.do(chromedp.Click(fmt.Sprintf(`//dialog//button[contains(., %q)]`, button)))
	if err == nil {
		err = p.do(chromedp.WaitVisible(`//body[not(//dialog) or //dialog//*[@role="alert"]]`))
	}
	if err != nil {
		return fmt.Errorf("confirm with %q: %w", button, err)
	}
	shown, err := p.Value(`document.querySelector("dialog")?.innerText ?? null`)
	if err == nil && shown != "null" {
		return fmt.Errorf("%q was refused: %s", button, shown)
	}
	return err
}

// ConfirmWarned is like Confirm for a write that is done with a warning. It closes the warning.
func (p *Page) ConfirmWarned(button, warning string) error {
	if err := p.do(chromedp.Click(fmt.Sprintf(`//dialog//button[contains(., %q)]`, button))); err != nil {
		return fmt.Errorf("confirm with %q: %w", button, err)
	}
	if err := p.Await(warning); err != nil {
		return err
	}
	if err := p.do(chromedp.Click(`//dialog//button[contains(., "Close")]`)); err != nil {
		return fmt.Errorf("close the warning: %w", err)
	}
	return p.do(chromedp.WaitVisible(`//body[not(//dialog)]`))
}

// Choose selects a file in the page's file input.
func (p *Page) Choose(file string) error {
	if err := p.do(chromedp.SetUploadFiles(chromedp.CSS("input[type=file]"), []string{file}, chromedp.NodeReady)); err != nil {
		return fmt.Errorf("choose %s: %w", file, err)
	}
	return nil
}

// Drop drops a file onto the element that shows text.
func (p *Page) Drop(file, text string) error {
	if err := p.Await(text); err != nil {
		return err
	}
	var at struct{ X, Y float64 }
	where, err := p.Value(fmt.Sprintf(`(() => {
		const it = document.evaluate("//*[text()='%s']", document, null, XPathResult.FIRST_ORDERED_NODE_TYPE).singleNodeValue.getBoundingClientRect()
		return {X: it.x + it.width / 2, Y: it.y + it.height / 2}
	})()`, text))
	if err == nil {
		err = json.Unmarshal([]byte(where), &at)
	}
	const copied = 1
	for _, step := range []input.DispatchDragEventType{input.DispatchDragEventTypeDragEnter, input.DispatchDragEventTypeDragOver, input.DispatchDragEventTypeDrop} {
		if err == nil {
			_, err = chromedp.Call(p.ctx, input.DispatchDragEvent, input.DispatchDragEventParams{Type: step, X: at.X, Y: at.Y,
				Data: &input.DragData{Items: []*input.DragDataItem{}, Files: []string{file}, DragOperationsMask: copied}})
		}
	}
	if err != nil {
		return fmt.Errorf("drop %s onto %q: %w", file, text, err)
	}
	return nil
}

// Escape presses the key that closes a dialog.
func (p *Page) Escape() error { return p.do(chromedp.KeyEvent(kb.Escape)) }

// SetZone gives the page a time zone, such as Asia/Tokyo. Its scripts see that after a reload.
func (p *Page) SetZone(name string) error {
	_, err := chromedp.Call(p.ctx, emulation.SetTimezoneOverride, emulation.SetTimezoneOverrideParams{TimezoneID: name})
	return err
}

// Reload loads the page again.
func (p *Page) Reload() error { return p.do(chromedp.Reload()) }

// Picture writes a PNG screenshot of the whole page to a file.
func (p *Page) Picture(file string) error {
	height, err := chromedp.Run(p.ctx, chromedp.Evaluate[int64](`document.documentElement.scrollHeight`))
	if err == nil {
		err = p.do(chromedp.EmulateViewport(p.screen.Width, max(height, p.screen.Height)))
	}
	var png []byte
	if err == nil {
		ctx, cancel := context.WithTimeout(p.ctx, waitTimeout)
		defer cancel()
		png, err = chromedp.Run(ctx, chromedp.CaptureScreenshot())
	}
	err = errors.Join(err, p.do(chromedp.EmulateViewport(p.screen.Width, p.screen.Height)))
	if err != nil {
		return fmt.Errorf("take a picture: %w", err)
	}
	return os.WriteFile(file, png, 0o644)
}

// Value evaluates a script in the page, and returns its result as JSON. The result may be a promise.
func (p *Page) Value(script string) (string, error) {
	result, err := chromedp.Run(p.ctx, chromedp.Evaluate[string](`Promise.resolve(`+script+`).then(JSON.stringify)`, chromedp.EvalAwaitPromise))
	if err != nil {
		return "", fmt.Errorf("evaluate %s: %w", script, err)
	}
	return result, nil
}
