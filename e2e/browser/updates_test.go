package browser

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
)

// operator uses the first view of a mock estate.
type operator struct {
	*Page
	t      *testing.T
	writes chan string
}

func newOperator(t *testing.T, answers map[string]any, screen Screen) operator {
	o := operator{t: t, writes: make(chan string, 10)}
	o.Page = openSite(t, serve(t, answers, o.writes)+"/", screen)
	o.check(o.Type("user", "ann"))
	o.check(o.Type("password", "secret"))
	o.check(o.Click("Log in"))
	return o
}

func (o operator) check(err error) {
	o.t.Helper()
	if err != nil {
		o.t.Fatal(err)
	}
}

// sees waits for some texts, and checks the layout. With -artifacts, it leaves a picture.
func (o operator) sees(picture string, texts ...string) {
	o.t.Helper()
	for _, text := range texts {
		o.check(o.Await(text))
	}
	leavePicture(o.t, o.Page, picture)
	barriers, err := o.Barriers()
	o.check(err)
	overflow, err := o.Overflow()
	o.check(err)
	if faults := slices.Concat(barriers, overflow, o.Troubles()); len(faults) > 0 {
		o.t.Errorf("%s: %q", picture, faults)
	}
}

func (o operator) sent(want string) {
	o.t.Helper()
	select {
	case got := <-o.writes:
		if got != want {
			o.t.Errorf("the page sent\n%s\nwant\n%s", got, want)
		}
	case <-time.After(waitTimeout):
		o.t.Fatalf("the page did not send %s", want)
	}
}

// submits opens a dialog, fills it in from alternating field names and values, and confirms.
func (o operator) submits(button, confirm string, fields ...string) {
	o.t.Helper()
	o.check(o.Press(button))
	for field := range slices.Chunk(fields, 2) {
		o.check(o.Fill(field[0], field[1]))
	}
	o.check(o.Confirm(confirm))
}

func answersCalls(o operator) {
	o.check(o.Click("Review and approve"))
	o.sees("approve", "library93", "0.9 →", "No first host has run postgresql-15.", "by 9.1", "CVE-2027-1, more unknown", "the host, etcd",
		"The bake relies on probes (etcd)")
	o.check(o.Confirm("Approve 99 updates"))
	o.sent(`POST runs/staging/approval {"digest":"sha256:shown","now":false}`)

	o.submits("Accept the alerts", "Accept the alerts")
	o.sent(`POST runs/staging/resume {"ignore":["alerts"]}`)

	o.submits("Undo the patch", "Start the undo")
	o.sent("POST hosts/undo?dry-run=true&run=staging {}")
	o.sent("POST hosts/undo?run=staging {}")

	o.check(o.Click("Name the bad update"))
	o.check(o.Mark("redis"))
	o.check(o.ConfirmWarned("Allow the others", "may install zlib"))
	o.sent("DELETE hosts/withheld?package=zlib&version=1%2Bb1")

	o.submits("Withhold openssl", "Withhold", "reason", "slow")
	o.sent(`POST hosts/withheld {"package":"openssl","version":"3.0.17-1~deb12u2","reason":"slow"}`)
}

const weeklyOptions = `{"healthWait":"5m","holdAfter":2,"first":"env=staging","bake":"72h","requireApproval":true}`

func patchesByHand(o operator) {
	o.check(o.Click("Patch the hosts"))
	o.sees("patch", "Take the options of")
	o.check(o.Click("Dry run"))
	o.sent("POST hosts/patch?dry-run=true&restart-others=true " + weeklyOptions)
	o.sees("plan", "It begins with env=staging, and the other hosts follow after a bake of 72h and an approval.")

	o.check(o.Click("Change the options"))
	o.check(o.Fill("source", "no schedule"))
	o.check(o.Await("no update is tried on staging"))
	o.check(o.Fill("packages", "curl"))
	o.check(o.Click("Dry run"))
	o.sent("POST hosts/patch?dry-run=true&only=curl {}")
	o.check(o.Await("this patch skips staging"))
	o.check(o.Confirm("Start the patch"))
	o.sent("POST hosts/patch?only=curl {}")
}

func changesSettings(o operator) {
	o.submits("Edit the schedule weekly", "Save the schedule", "window", "Sat 01:00-04:00")
	o.sent(`PUT hosts/schedule {"options":` + weeklyOptions +
		`,"security":false,"no-reboot":false,"restart-others":true,"name":"weekly","window":"Sat 01:00-04:00"}`)

	zone, err := o.Value("Intl.DateTimeFormat().resolvedOptions().timeZone")
	o.check(err)
	o.check(o.Click("Set a blackout"))
	o.check(o.Fill("name", "fair"))
	o.check(o.Fill("until", "2099-01-03"))
	o.check(o.Click("Save the blackout"))
	o.sees("blackout", "There is a blackout fair")
	o.check(o.Fill("name", "holidays"))
	o.check(o.Confirm("Save the blackout"))
	o.sent(fmt.Sprintf(`PUT blackouts/holidays {"name":"holidays","on":"","reason":"","until":"2099-01-03 %s"}`, strings.Trim(zone, `"`)))

	o.check(o.Visit("Estate"))
	o.check(o.Press("Label hosts"))
	o.check(o.Mark("host99"))
	o.check(o.Fill("set", "env=staging rack=2"))
	o.sees("label")
	o.check(o.ConfirmWarned("Save the labels", "no longer hold host99"))
	o.sent(`POST hosts/labels {"hosts":["host99"],"set":{"env":"staging","rack":"2"},"remove":[]}`)
}

func TestUpdates_PhoneWithFailedRead(t *testing.T) {
	answers := answersOfUpdates()
	delete(answers, "hosts/withheld")
	o := newOperator(t, answers, Screen{Width: Phone.Width, Height: Phone.Height, Dark: true})
	o.sees("phone", "Left out\n?", "The withheld versions are unknown", "Spreading\n94", "Time to become healthy", "Pause")

	o.check(o.Click("Review and approve"))
	o.check(o.Await("library93"))
	const hidden = `[...document.querySelectorAll("dialog td")].filter((td) => td.getBoundingClientRect().right > innerWidth).length`
	if got, err := o.Value(hidden); got != "0" {
		t.Errorf("%s cells of the approval's list lie beside the screen: %v", got, err)
	}
}

func TestUpdates_CardNamesHostsOfEachUpdate(t *testing.T) {
	updates := mockUpdates()[:2]
	updates[0].Hosts = []string{"host1"}
	updates[1].Hosts = []string{"host2"}
	answers := answersOfUpdates()
	answers["hosts/updates"] = map[string]any{"updates": worded(updates)}
	o := newOperator(t, answers, Desk)
	o.check(o.Await("tzdata"))
	got, err := o.Value(`document.querySelector("[data-stage=waiting]").innerText.match(/curl|tzdata|host[12]/g).join(" ")`)
	if got != `"tzdata host2 curl host1"` {
		t.Errorf("the card has %s, %v", got, err)
	}
}

func TestUpdates_SelfUpgradeKeepsShip(t *testing.T) {
	p := mockEstate()
	p.Default().Archive.Hosts = nil
	answers := answersOf(p)
	answers["hosts/status"] = mockStatus()
	o := newOperator(t, answers, Desk)
	o.check(o.Await("Review and approve"))
	if got, err := o.Value(`[".hull", ".way"].map((part) => document.querySelector(part) !== null)`); got != "[true,false]" {
		t.Errorf("the ship and the way of the updates are shown: %s, %v", got, err)
	}
}

// The headline is the first line that an operator reads, so it names all that needs a person.
func TestUpdates_HeadlineWithoutCall(t *testing.T) {
	answers := answersOfUpdates()
	status := mockStatus()
	status.Calls = []model.OperatorCall{}
	answers["hosts/status"] = status
	runs := answers["runs"].([]model.Run)
	for i, run := range runs {
		runs[i].NeedsOperator = run.ID == "prod"
	}
	answers["info"] = struct {
		model.Info
		Calls []string `json:"needs_operator"`
	}{answers["info"].(model.Info), []string{"no instance of shop is healthy"}}
	o := newOperator(t, answers, Desk)
	o.check(o.Await("A service needs you. A run needs you"))
	o.check(o.Await("Needs you: no instance of shop is healthy"))
}
