package fsm

import "testing"

func TestMemberRole_NotUnderLease(t *testing.T) {
	c := twoHosts(t)
	c.must(OpMemberRole, MemberRole{ID: "n1", Observer: true})
	c.must(OpMaintenanceEnter, maintenanceOf("n2"))
	c.answers(ErrConflict, OpMemberRole, MemberRole{ID: "n1"})
}
