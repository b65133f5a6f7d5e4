package main

import (
	"fmt"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// checkNewName validates the name of a member that has no state yet.
func (d *daemon) checkNewName() error {
	err := model.CheckMemberName(d.conf.Name)
	switch {
	case err == nil:
		return nil
	case d.conf.NameGuessed:
		return fmt.Errorf("the host name cannot be the name of a member; set --name: %w", err)
	}
	return fmt.Errorf("--name %w", err)
}

// keepName keeps the recorded name, unless --name sets a different, usable one. A bad name never stops an
// existing member from starting, since it may be in the middle of an upgrade.
func (d *daemon) keepName(id string) {
	members, _ := fsm.Read(d.store, (*fsm.View).Members) // on a read error there is no name to keep
	recorded, refusal := renameRefusal(members, id, d.conf.Name)
	switch {
	case recorded == "" || recorded == d.conf.Name:
		return
	case d.conf.NameGuessed:
		d.log.Info("keeping the recorded name; --name changes it", "name", recorded, "host-name", d.conf.Name)
	case refusal != nil:
		d.log.Warn("keeping the recorded name", "name", recorded, "error", refusal)
		d.nameIssues = []string{fmt.Sprintf("this member keeps its name, because it cannot use --name %v", refusal)}
	default:
		d.log.Info("renaming this member to --name", "from", recorded, "to", d.conf.Name)
		return
	}
	d.conf.Name = recorded
}

// renameRefusal returns the recorded name of member id ("" if none), and the reason why it cannot be renamed
// to name.
func renameRefusal(members []model.Member, id, name string) (recorded string, refusal error) {
	refusal = model.CheckMemberName(name)
	for _, m := range members {
		if m.ID == id {
			recorded = m.Name
		} else if m.Name == name {
			refusal = fmt.Errorf("%q: member %s has that name", name, m.ID)
		}
	}
	return recorded, refusal
}
