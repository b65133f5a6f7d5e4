package e2e

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/theseusd/theseus/api/page"
	"github.com/theseusd/theseus/api/rest"
	"github.com/theseusd/theseus/e2e/browser"
)

// pageMember returns a member fixture for the dashboard's functions.
func pageMember(step, version string, more string) string {
	return fmt.Sprintf(`{step: %q, version: %q, voter: true, %s}`, step, version, more)
}

// Each row is a script that calls a module's functions, and its expected result. No cluster is used, because
// these states are brief or need a fault.
func TestDashboard_RendersBriefAndFaultStates(t *testing.T) {
	t.Parallel()
	router := rest.New(slog.New(slog.DiscardHandler), func(err error) error { return err })
	router.Get("/", router.Endpoint(page.Index))
	router.Get("/page/*", router.Endpoint(page.Asset))
	site := httptest.NewServer(router)
	t.Cleanup(site.Close)
	p := must[*browser.Page](t)(newBrowser(t).Open(site.URL+"/", browser.Desk))
	t.Cleanup(p.Close)

	const rolling = `{upgrade: {status: "working", "from-version": "1.0.0", "to-version": "1.1.0"}}`
	const back = `{upgrade: {status: "working", "roll-back": "asked", "from-version": "1.0.0", "to-version": "1.1.0"}}`
	const rest = `{upgrade: null, info: {cluster_version: "1.0.0"}}`
	for _, row := range []struct{ module, script, want string }{
		{"cluster", `plankOf(` + pageMember("leaving", "1.0.0", "offline: true") + `, ` + rolling + `)`, `{"state":"turn","share":0.5,"icon":"half"}`},
		{"cluster", `plankOf(` + pageMember("waiting", "1.0.0", "offline: true") + `, ` + rolling + `)`, `{"state":"failed","share":0,"icon":"cross"}`},
		{"cluster", `plankOf(` + pageMember("claimed", "1.1.0", "") + `, ` + back + `)`, `{"state":"turn","share":0.85,"icon":"half"}`},
		{"cluster", `plankOf(` + pageMember("reverted", "1.0.0", "") + `, ` + back + `)`, `{"state":"old","share":0,"icon":"undo"}`},
		{"cluster", `plankOf(` + pageMember("reverted", "1.0.0", "") + `, ` + rolling + `)`, `{"state":"failed","share":0,"icon":"undo"}`},
		{"cluster", `plankOf(` + pageMember("excluded", "1.0.0", "") + `, ` + rolling + `)`, `{"state":"old","share":0,"icon":"dot"}`},
		{"cluster", `plankOf(` + pageMember("", "0.9.0", "") + `, ` + rest + `)`, `{"state":"old","share":0,"icon":"dot"}`},
		{"cluster", `quorumOf([{voter: true}, {voter: true, offline: true}, {voter: false}, {voter: true, offline: true}])`, `{"voters":3,"up":1,"needed":2}`},
		{"actions", `actionsOf({status: "failed", outcome: "rolled-back", "to-version": "1.1.0", actions: [{id: "start", effect: "it starts"}, {id: "later", command: "theseus later", effect: "it waits"}]}).map((action) => action.title + ": " + action.text)`, `["Start the upgrade to 1.1.0 again: It starts.","theseus later: It waits."]`},
		{"actions", `actionsOf({"to-version": "1.1.0", actions: [{id: "start", effect: "it starts", body: {force: true}}]}).map((action) => [action.title, action.text, action.main])`, `[["Try 1.1.0 again with force","This build has failed before. It starts.",false]]`},
		{"steps", `lasted(attemptOf([{step: "claimed", began: "2026-01-01T00:00:00Z"}, {step: "leaving"}, {step: "claimed", began: "2026-01-01T00:00:01Z", ended: "2026-01-01T00:00:03Z"}]).claimed)`, `2000`},
		{"steps", `"leaving" in attemptOf([{step: "leaving"}, {step: "claimed"}])`, `false`},
		{"json", `print(parse(' {"__proto__": [1e400, -0.10, {}, []], "\\u0061": "\\""} '))`, `"{\"__proto__\":[1e400,-0.10,{},[]],\"a\":\"\\\"\"}"`},
		{"json", `['{"a":1,"a":2}', "[01]", "[a]", '"a', '"\\x"', "{} x", '{"a" 1}'].map((text) => { try { return parse(text) } catch (error) { return error.message.slice(8) } })`,
			`["column 8: the key \"a\" appears twice.","column 3: expected a comma or ].","column 2: expected a value; text needs double quotes.","column 1: this string has no closing quote.",` +
				`"column 1: this string has a line break, a tab or an unknown escape.","column 4: expected the end of the text.","column 6: expected a colon."]`},
		{"profiles", `JSON.parse(patchOf({description: "", params: new Map([["big", "1".repeat(200000)], ["a", "1"]])}, "", new Map([["big", "1".repeat(200000)], ["a", "2"]])))`,
			`[{"op":"test","path":"/Params/a","value":1},{"op":"add","path":"/Params/a","value":2}]`},
		{"moment", `millis("1h2m3.5s")`, `3723500`},
		{"moment", `[0.4, 999, 1000, 59000, 66000, 7500000, 200000000].map(span)`, `["0 ms","999 ms","1.0 s","59 s","1 min 6 s","2 h 5 min","2 days"]`},
		{"moment", `[0, 1023, 1024, 30013065, 5e9].map(size)`, `["0 B","1023 B","1.0 KiB","28.6 MiB","4.7 GiB"]`},
	} {
		if got := must[string](t)(p.Value(`import("/page/` + row.module + `.js").then((module) => { with (module) { return ` + row.script + ` } })`)); got != row.want {
			t.Errorf("%s makes\n%s, want\n%s", row.script, got, row.want)
		}
	}

	const wait = `what: "n2", since: "2026-01-01T00:00:00Z", until: "2026-01-01T01:00:00Z", then: "the upgrade fails"`
	const slowMember = `{members: [{name: "n1", impact: {"out-of-service": "0s", "failed-probes": 0, series: [{at: "2026-01-01T00:00:00Z", "slowest-ms": 400, failed: 0}]}}]}`
	const staged = `upgrade: {status: "staged", "to-version": "1.1.0", actions: [{id: "start", effect: "it starts"}]}, session: {may: () => true}`
	for _, row := range []struct{ part, props, has, lacks string }{
		{"Waiting", `{run: {nodes: [], "waiting-for": {` + wait + `, timeout: true}}}`, "timeout at", "fails"},
		{"Waiting", `{run: {nodes: [], "waiting-for": {` + wait + `, timeout: true, why: "n3 is down"}}}`, "At the timeout the upgrade fails.", "Then"},
		{"Waiting", `{run: {nodes: [], "waiting-for": {` + wait + `, then: "the member is done"}}}`, "Then the member is done.", "timeout"},
		{"Impact", slowMember, `<rect class="slow"`, `<rect class="bad"`},
		{"Impact", slowMember, `<i class="bad"></i>a request failed`, `<td class="bad"`},
		{"Impact", slowMember, "<td>none</td>", "<td>0 ms"},
		{"Actions", `{` + staged + `, start: "elsewhere"}`, "Review 1.1.0", "Start the upgrade"},
	} {
		if got := rendered(t, p, row.part, row.props); !strings.Contains(got, row.has) || strings.Contains(got, row.lacks) {
			t.Errorf("%s of %s is\n%s\nwant %q and no %q", row.part, row.props, got, row.has, row.lacks)
		}
	}
}

// rendered returns the markup of a component in parts/.
func rendered(t *testing.T, p *browser.Page, part, props string) (markup string) {
	t.Helper()
	script := fmt.Sprintf(`Promise.all([import("/page/html.js"), import("/page/parts/%s.js")]).then(([{html, render}, part]) => {
		const box = document.createElement("div")
		render(html(["<", " ...", " />"], part.%s, %s), box)
		return box.innerHTML
	})`, strings.ToLower(part), part, props)
	check(t, json.Unmarshal([]byte(must[string](t)(p.Value(script))), &markup))
	return markup
}
