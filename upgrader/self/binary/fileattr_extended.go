package binary

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"golang.org/x/sys/unix"
)

// extended is a file's ACL and user.* extended attributes, encoded as JSON so that it is comparable. "" means
// none.
type extended string

const accessList = "system.posix_acl_access"

func (a extended) all() map[string][]byte {
	all := map[string][]byte{}
	if a != "" {
		json.Unmarshal([]byte(a), &all) // extendedOf wrote valid JSON
	}
	return all
}

func (a extended) String() string {
	var names []string
	for name := range a.all() {
		names = append(names, name)
	}
	return strings.Join(names, ", ")
}

func extendedOf(path string) (extended, error) {
	names, err := readXattr(func(buf []byte) (int, error) { return unix.Listxattr(path, buf) })
	if errors.Is(err, unix.ENOTSUP) {
		return "", nil
	}
	if err != nil {
		return "", fmt.Errorf("list the attributes of %s: %w", path, err)
	}
	all := map[string][]byte{}
	for name := range strings.SplitSeq(string(names), "\x00") {
		if name != accessList && !strings.HasPrefix(name, "user.") {
			continue
		}
		value, err := readXattr(func(buf []byte) (int, error) { return unix.Getxattr(path, name, buf) })
		if err != nil {
			return "", fmt.Errorf("read attribute %s of %s: %w", name, path, err)
		}
		all[name] = value
	}
	if len(all) == 0 {
		return "", nil
	}
	raw, err := json.Marshal(all)
	return extended(raw), err
}

// readXattr calls read to get the size and then the data, and retries if the data grew in between.
func readXattr(read func(buf []byte) (int, error)) ([]byte, error) {
	for {
		size, err := read(nil)
		if err != nil || size == 0 {
			return nil, err
		}
		buf := make([]byte, size)
		n, err := read(buf)
		if !errors.Is(err, unix.ERANGE) {
			return buf[:max(n, 0)], err
		}
	}
}

// apply sets the extended attributes of path to a. The parameter has holds the file's current attributes.
func (a extended) apply(path string, has extended) error {
	if a == has {
		return nil
	}
	want := a.all()
	for name := range has.all() {
		if _, keep := want[name]; keep {
			continue
		}
		if err := unix.Removexattr(path, name); err != nil {
			return fmt.Errorf("remove attribute %s of an executable: %w", name, err)
		}
	}
	for name, value := range want {
		if err := unix.Setxattr(path, name, value, 0); err != nil {
			return fmt.Errorf("set the attribute %s of a binary: %w", name, err)
		}
	}
	return nil
}
