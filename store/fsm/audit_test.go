package fsm

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/export"
)

func somebody() model.Actor { return model.Actor{By: "admin", From: "192.0.2.1", Through: "n1"} }

func TestAudit_OmitsRefusedCommand(t *testing.T) {
	c := newCommands(t)
	give := func(op Op, body any) error { return c.give(New(op, body).GivenBy(somebody(), FirstLevel)).Err() }
	if err := give(OpProfileCreate, ProfileCreate{Profile: model.Profile{Name: "web"}}); err != nil {
		t.Fatal(err)
	}
	if err := give(OpProfileCreate, ProfileCreate{Profile: model.Profile{Name: "web"}}); err != ErrExists {
		t.Fatalf("got %v", err)
	}
	if err := give(OpParamSet, ParamSet{Profile: "web", Key: "password", Value: "hunter2"}); err != nil {
		t.Fatal(err)
	}
	var acts []model.Act
	if err := c.View(func(v *View) (err error) { acts, err = v.Acts(0, 10); return err }); err != nil {
		t.Fatal(err)
	}
	if len(acts) != 2 || acts[0].What != "set param password of profile web" || acts[1].Index != 1 {
		t.Errorf("the trail is %+v", acts)
	}
	if strings.Contains(fmt.Sprint(acts), "hunter2") {
		t.Error("the audit trail leaks a param's value")
	}
}

// trail returns the audit trail as exported.
func (c *commands) trail() (lines [][]byte) {
	c.t.Helper()
	err := c.View(func(v *View) error {
		acts, err := v.Acts(0, 100_000)
		for _, a := range slices.Backward(acts) {
			line, err := json.Marshal(a)
			if err != nil {
				return err
			}
			lines = append(lines, line)
		}
		return err
	})
	if err != nil {
		c.t.Fatal(err)
	}
	return lines
}

func (c *commands) verified() *export.Trail {
	c.t.Helper()
	trail, err := export.ReadTrail(c.trail())
	if err != nil {
		c.t.Fatal(err)
	}
	return trail
}

// note adds an audit line without a command.
func (c *commands) note(class model.AuditClass, what string) {
	c.t.Helper()
	if err := c.give(NewAudit(Level, model.Act{Actor: somebody(), Class: class, What: what})).Err(); err != nil {
		c.t.Fatal(err)
	}
}

// Audit lines from before hash chaining move into a chain unchanged, including those that members and repairs
// add later in the old form.
func TestAudit_ChainsOldLines(t *testing.T) {
	c := newCommands(t)
	const long = chainBatchSize + 10
	for i := range long {
		if err := c.give(New(OpProfileCreate, ProfileCreate{Profile: model.Profile{Name: fmt.Sprint(i)}}).GivenBy(somebody(), FirstLevel)).Err(); err != nil {
			t.Fatal(err)
		}
	}
	c.give(NewAudit(FirstLevel, model.Act{Actor: somebody(), What: "asked for something"}))
	if before := c.verified(); before.Unchained != long+1 {
		t.Errorf("%d lines are unchained", before.Unchained)
	}
	c.note(model.AuditAdmin, "first")
	if before := c.verified(); before.Unchained != 10 || len(c.trail()) != long+2 {
		t.Errorf("%d of %d lines are unchained", before.Unchained, len(c.trail()))
	}
	at := c.next
	c.give(Skipped(at, "digest", time.Unix(0, 0)))
	c.note(model.AuditAdmin, "second")

	now := c.verified()

	all := now.Summaries(nil)
	if len(all) != 3 || all[0].Lines != 2 || all[1].Class != model.AuditEarlier || all[1].Lines != 2 || all[1].Taken != at+1 || all[2].Lines != long || now.Unchained != 0 {
		t.Errorf("got %+v, and %d unchained lines", all, now.Unchained)
	}
	err := c.View(func(v *View) error {
		acts, err := v.Acts(at+1, 1)
		if err == nil && !IsSkipped(acts, at, "digest") {
			t.Errorf("the skipped entry is not found any more: %+v", acts)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}

// Anyone who holds an export can detect tampering with the records.
func TestAudit_DetectsTampering(t *testing.T) {
	c := newCommands(t)
	for i := range 5 {
		c.note(model.AuditAdmin, fmt.Sprint("act ", i))
		c.note(model.AuditData, fmt.Sprint("write ", i))
	}
	exportName := c.verified()
	c.note(model.AuditAdmin, "later")
	if err := c.verified().Continues(exportName); err != nil {
		t.Errorf("extended trail: %v", err)
	}
	whole := c.trail()
	changed := slices.Clone(whole)
	changed[4] = []byte(strings.Replace(string(whole[4]), `"by":"admin"`, `"by":"bob"`, 1))
	for name, trail := range map[string][][]byte{
		"was changed":     changed,
		"are missing":     slices.Delete(slices.Clone(whole), 4, 5),
		"out of order":    {whole[0], whole[4], whole[2]},
		"were deleted":    whole[2:],
		"read line 1 of ": {[]byte("x")},
	} {
		if _, err := export.ReadTrail(trail); err == nil || !strings.Contains(err.Error(), name) {
			t.Errorf("%s: %v", name, err)
		}
	}
	if _, err := export.ReadTrail(whole); err != nil {
		t.Errorf("unmodified trail: %v", err)
	}

	again := newCommands(t) // rebuilt from the start, so its chain is consistent
	for i := range 5 {
		again.note(model.AuditAdmin, fmt.Sprint("act ", i%3))
		again.note(model.AuditData, fmt.Sprint("write ", i))
	}
	if err := again.verified().Continues(exportName); err == nil || !strings.Contains(err.Error(), "class admin: line 1 ") {
		t.Errorf("written again: %v", err)
	}
	shorter := newCommands(t)
	shorter.note(model.AuditData, "write 0")
	if err := shorter.verified().Continues(exportName); err == nil || !strings.Contains(err.Error(), "class admin: the cluster has none of its 5 lines") || !strings.Contains(err.Error(), "class data: the cluster's trail ends with line 1") {
		t.Errorf("cut short: %v", err)
	}
}

// A viewer who keeps revoking their own tokens must not evict admins' lines.
func TestAudit_OwnLogoutsDoNotEvictAdminLines(t *testing.T) {
	for _, c := range []struct {
		command Command
		class   model.AuditClass
	}{
		{New(OpTokenRevoke, TokenRevoke{User: "admin", ID: "x"}), model.AuditLogin},
		{New(OpTokenRevoke, TokenRevoke{User: "bob", ID: "x"}), model.AuditAdmin},
		{New(OpUserPassword, UserPassword{Name: "admin"}), model.AuditPassword},
		{New(OpUserPassword, UserPassword{Name: "bob"}), model.AuditAdmin},
	} {
		var a Audit
		if err := json.Unmarshal(c.command.GivenBy(somebody(), Level).Body, &a); err != nil || a.Class != c.class {
			t.Errorf("%s is in class %s, not %s (%v)", a.What, a.Class, c.class, err)
		}
	}
}

// A viewer who keeps changing their own password must not evict admins' lines.
func TestAudit_AdminPasswordChangeInAdminClass(t *testing.T) {
	c := newCommands(t)
	for name, role := range map[string]string{"admin": model.AdminRole, "bob": "viewer"} {
		c.must(OpUserCreate, UserCreate{User: model.User{Name: name, Role: role}})
		change := New(OpUserPassword, UserPassword{Name: name, Password: "new"})
		if err := c.give(change.GivenBy(model.Actor{By: name}, Level)).Err(); err != nil {
			t.Fatal(err)
		}
	}
	classes := map[string]model.AuditClass{}
	for _, line := range c.trail() {
		var a model.Act
		if err := json.Unmarshal(line, &a); err != nil {
			t.Fatal(err)
		}
		classes[a.By] = a.Class
	}
	if diff := cmp.Diff(map[string]model.AuditClass{"admin": model.AuditAdmin, "bob": model.AuditPassword}, classes); diff != "" {
		t.Error(diff)
	}
}
