package shell

import (
	"fmt"
	"os"
	"os/user"
	"strconv"
	"syscall"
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

// Own makes u the owner of a file that this process created.
func (u User) Own(path string) error {
	if u.credential == nil {
		return nil
	}
	return os.Lchown(path, int(u.credential.Uid), int(u.credential.Gid))
}
