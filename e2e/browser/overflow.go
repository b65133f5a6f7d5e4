package browser

import "github.com/chromedp/chromedp"

// overflowing finds visible text and controls that cross the left or right edge of the screen, or
// of the card that they are in. The link that skips to the content is off the screen on purpose.
const overflowing = `(() => {
	const found = []
	const walker = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT | NodeFilter.SHOW_ELEMENT)
	for (let node; (node = walker.nextNode()); ) {
		const isText = node.nodeType === Node.TEXT_NODE
		const element = isText ? node.parentElement : node
		if (!(isText ? node.data.trim() : element.matches("button, input, select")) || !element.checkVisibility() || element.closest(".skip")) continue
		const range = document.createRange()
		range.selectNode(node)
		const box = range.getBoundingClientRect()
		const limit = element.closest("dialog, .panel, .member")?.getBoundingClientRect() ?? {left: 0, right: innerWidth}
		if (box.width > 0 && (box.left < Math.max(limit.left, 0) - 1 || box.right > Math.min(limit.right, innerWidth) + 1)) found.push(element.outerHTML.slice(0, 160))
	}
	return found
})()`

// Overflow returns the markup of text and controls that run off the screen or out of their card.
func (p *Page) Overflow() ([]string, error) {
	return chromedp.Run(p.ctx, chromedp.Evaluate[[]string](overflowing))
}
