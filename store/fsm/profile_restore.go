package fsm

import (
	"fmt"
	"strings"

	"github.com/theseusd/theseus/model"
)

// OpProfilesRestore creates or replaces profiles from a backup, all or none.
const OpProfilesRestore Op = "profiles.restore"

// ProfilesRestore is the body of OpProfilesRestore. Its other fields are for the audit line.
type ProfilesRestore struct {
	Profiles []model.Profile `json:"profiles"`
	Made     string          `json:"made"`   // of the backup
	SHA256   string          `json:"sha256"` // of the backup
	Forced   bool            `json:"forced,omitempty"`
}

func profileRestoreOps() map[Op]op {
	sample := ProfilesRestore{Profiles: []model.Profile{{Name: "sample"}}}
	return map[Op]op{OpProfilesRestore: userData(held(with(restoreProfiles, sample).from(7)))}
}

func restoreProfiles(e entry, c ProfilesRestore) error {
	for _, p := range c.Profiles { // validate all names first, because refusing a command does not undo its writes
		if len(p.Name) == 0 || len(p.Name) > keyLimit {
			return ErrInvalid
		}
	}
	for _, p := range c.Profiles {
		if err := e.storeProfile(p); err != nil {
			return err
		}
	}
	return nil
}

func wordsOfProfilesRestore(c ProfilesRestore) string {
	var names []string
	for _, p := range c.Profiles {
		names = append(names, p.Name)
	}
	how := ""
	if c.Forced {
		how = ", forced despite another migration state"
	}
	return fmt.Sprintf("restored profiles from the backup of %s (sha256:%s)%s: %s", c.Made, c.SHA256, how, strings.Join(names, ", "))
}
