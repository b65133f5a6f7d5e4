package shell

import (
	"fmt"
	"os"
	"os/exec"
	"os/user"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/theseusd/theseus/internal/os/child"
)

// User is the account that a command runs as. The zero value is this process's user.
type User struct {
	Name, Home string
	credential *syscall.Credential // nil for this process's user
}

// LookupUser finds a user by name or number.
func LookupUser(name string) (User, error) {
	lookup := user.Lookup
	if _, err := strconv.Atoi(name); err == nil {
		lookup = user.LookupId
	}
	u, err := lookup(name)
	self := strconv.Itoa(os.Geteuid())
	switch {
	case err != nil && name == self:
		return User{Name: name}, nil
	case err != nil:
		return User{}, fmt.Errorf("the user %s is not in /etc/passwd: name a local user in the manifest's user field", name)
	case u.Uid == self:
		return User{Name: u.Username, Home: u.HomeDir}, nil
	}
	groups, err := u.GroupIds()
	if err != nil {
		return User{}, fmt.Errorf("read the groups of the user %s: %w", name, err)
	}
	c := &syscall.Credential{Uid: id(u.Uid), Gid: id(u.Gid)}
	for _, group := range groups {
		c.Groups = append(c.Groups, id(group))
	}
	return User{Name: u.Username, Home: u.HomeDir, credential: c}, nil
}

// id converts a number that os/user has already checked.
func id(text string) uint32 {
	n, _ := strconv.ParseUint(text, 10, 32)
	return uint32(n)
}

// Reachable reports whether this process may run commands as u.
func (u User) Reachable() bool { return u.credential == nil || os.Geteuid() == 0 }

// Owner returns the user's ID and that of its primary group.
func (u User) Owner() child.Owner {
	if u.credential == nil {
		return child.Owner{UID: os.Geteuid(), GID: os.Getegid()}
	}
	return child.Owner{UID: int(u.credential.Uid), GID: int(u.credential.Gid)}
}

// WithGroups returns u with another primary group, unless that is "", and with further groups. Only root can change
// groups, so for any other process it returns u.
func (u User) WithGroups(primary string, more []string) (User, error) {
	if primary != "" {
		more = append([]string{primary}, more...)
	}
	if len(more) == 0 || os.Geteuid() != 0 {
		return u, nil
	}
	ids, err := groupIDs(more)
	if err != nil {
		return u, err
	}
	c := syscall.Credential{Gid: uint32(os.Getegid())}
	if u.credential != nil {
		c = *u.credential
	}
	if primary != "" {
		c.Gid = ids[0]
	}
	c.Groups = slices.Concat(c.Groups, ids)
	u.credential = &c
	return u, nil
}

// CheckGroups returns an error if WithGroups cannot give commands these groups, and this process lacks them.
func CheckGroups(primary string, more []string) error {
	if os.Geteuid() == 0 {
		return nil
	}
	own, err := os.Getgroups()
	if err != nil {
		return err
	}
	for _, name := range append([]string{primary}, more...) {
		if name == "" {
			continue
		}
		gid, err := groupID(name)
		if err != nil {
			return err
		}
		supplementary := name != primary && slices.Contains(own, int(gid))
		if int(gid) != os.Getegid() && !supplementary {
			return fmt.Errorf("only root can give them the group %s", name)
		}
	}
	return nil
}

// IsStaticGroup reports whether a group is in /etc/group.
func IsStaticGroup(name string) bool {
	_, err := user.LookupGroup(name)
	return err == nil
}

func groupIDs(names []string) (ids []uint32, err error) {
	for _, name := range names {
		gid, err := groupID(name)
		if err != nil {
			return nil, err
		}
		ids = append(ids, gid)
	}
	return ids, nil
}

// groupID finds a group by name or number. Without cgo, only getent knows those of a directory service.
func groupID(name string) (uint32, error) {
	if n, err := strconv.ParseUint(name, 10, 32); err == nil {
		return uint32(n), nil
	}
	if g, err := user.LookupGroup(name); err == nil {
		return id(g.Gid), nil
	}
	entry, err := exec.Command("getent", "group", "--", name).Output()
	fields := strings.Split(string(entry), ":")
	if err != nil || len(fields) < 3 {
		return 0, fmt.Errorf("the group %s does not exist: create it, or correct the unit", name)
	}
	return id(fields[2]), nil
}

// Own makes u the owner of a file that this process created.
func (u User) Own(path string) error {
	if u.credential == nil {
		return nil
	}
	return os.Lchown(path, int(u.credential.Uid), int(u.credential.Gid))
}
