package e2e

import (
	"testing"

	"github.com/theseusd/theseus/e2e/browser"
)

// checkHistoryView needs the open history with two runs, of which only the later one was given up.
func checkHistoryView(t *testing.T, p *browser.Page) {
	t.Helper()
	const secondIsChosen = `document.querySelector("tr.chosen")?.sectionRowIndex === 1`
	must[string](t)(p.Value(`document.querySelectorAll("tbody button")[1].click() ?? null`))
	awaitValue(t, p, secondIsChosen, "true")
	check(t, p.Reload())
	check(t, p.Await("Transcript"))
	if must[string](t)(p.Value(secondIsChosen)) != "true" {
		t.Fatal("a reload has lost the chosen run")
	}

	filter := func(script string) {
		t.Helper()
		must[string](t)(p.Value(`Object.assign(document.querySelector("[type=search]"), {value: ` + script + `})
			.dispatchEvent(new Event("input"))`))
	}
	const hasLines = `document.querySelector(".transcript li") !== null`
	shown := must[string](t)(p.Value(`document.querySelector(".transcript time").textContent`))
	filter(`document.querySelector(".transcript time").dateTime.slice(0, 13)`)
	awaitValue(t, p, hasLines, "false")
	filter(shown)
	awaitValue(t, p, hasLines, "true")

	must[string](t)(p.Value(`location.hash = "#/history/0123456789ab"`))
	check(t, p.Await("The details of this run are unknown"))

	check(t, p.Visit("Hosts"))
	must[string](t)(p.Value(`(send => (window.fetch = (url, options) =>
		url.endsWith("/history") ? Promise.reject(new TypeError()) : send(url, options), true))(window.fetch.bind(window))`))
	check(t, p.Visit("History"))
	check(t, p.Await("The past runs are unknown"))
	check(t, p.Reload())
}
