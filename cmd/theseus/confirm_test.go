package main

import (
	"strings"
	"testing"
)

func TestQuestions_SendShownState(t *testing.T) {
	status := func(params string) string {
		return `GET /system/upgrade/status?consistent=true 200 {"Params":{"id":"u","service":"kv","status":"finished",` + params + `}}`
	}
	const refusal = ` 409 {"Messages":["it has changed since it was shown"],"Code":409}`
	for name, c := range map[string]struct {
		args, question, request string
		answers                 []string
	}{
		"unstage": {"system upgrade unstage", "permanent?", "DELETE /system/upgrade/stage",
			[]string{status(`"confirm":{"unstage/u":"seen"}`)}},
		"rollback": {"system upgrade rollback", "warning: the data stays\r\nRoll kv back now?", "POST /system/upgrade/rollback",
			[]string{status(`"rollback-warning":"the data stays","confirm":{"rollback/u":"seen"}`)}},
		"reboot": {"host reboot", "Start the reboot?", "POST /hosts/reboot",
			[]string{`POST /hosts/reboot?dry-run=true 200 {"ok":true,"hosts":[{"name":"n1","reboot":true}],"confirm":"seen"}`}},
	} {
		t.Run(name, func(t *testing.T) {
			r := record(t, append(c.answers, c.request+refusal)...)

			shown, err := typeOnTerminal(t, r, "yes\n", nil, strings.Fields(c.args)...)

			if err == nil || !strings.Contains(shown, c.question) || !strings.Contains(shown, "since it was shown") {
				t.Errorf("it ended with %v after\n%s", err, shown)
			}
			if !strings.Contains(r.requests(), c.request+" Bearer:x confirming:seen") {
				t.Errorf("the request lacks the state:\n%s", r.requests())
			}
		})
	}
}
