package main

import (
	"strings"
	"testing"
)

func TestUpgrade_ReplacedDuringPrompt(t *testing.T) {
	r := guided(t, isStaged, `RECHECK 200 {"Params":{"status":"staged","to-version":"1.2.0","archive":"sha256:ef"}}`)
	k := startSession(t, r, []string{"THESEUS_KEY=admin:secret"}, "system", "upgrade", "--staged")
	k.expect("from 1.0.0 to 1.1.0 now?")
	k.typed("yes\n")
	if code := k.waitExit(); code != 6 || k.started(r) || !strings.Contains(k.all, "now has 1.2.0") {
		t.Errorf("exit code %d, requests:\n%s\n%s", code, r.requests(), k.all)
	}
}

func TestUnstage_AsksDuringSoak(t *testing.T) {
	for answer, code := range map[string]int{"yes": 0, "": 1} {
		r := record(t, `GET /system/upgrade/status?consistent=true 200 {"Params":{"status":"finished","from-version":"1.0.0","to-version":"1.1.0"}}`,
			`DELETE /system/upgrade/stage 200 {"completed":"1.1.0"}`)
		k := startSession(t, r, []string{"THESEUS_KEY=admin:secret"}, "system", "upgrade", "unstage")
		k.expect("upgrade complete")
		k.expect("upgrade rollback")
		k.expect("Make 1.1.0 permanent?")
		k.typed(answer + "\n")
		if got := k.waitExit(); got != code || strings.Contains(r.requests(), "DELETE") != (code == 0) {
			t.Errorf("answer %q: exit code %d, requests:\n%s", answer, got, r.requests())
		}
	}
}
