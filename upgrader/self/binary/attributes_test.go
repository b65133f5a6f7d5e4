package binary

import (
	"encoding/binary"
	"os"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

// acl returns u::rwx,u:uid:r-x,g::r-x,m::r-x,o::r-x in the kernel's encoding.
func acl(uid uint32) []byte {
	raw := binary.LittleEndian.AppendUint32(nil, 2)
	for _, e := range []struct {
		tag, perm uint16
		id        uint32
	}{{1, 7, ^uint32(0)}, {2, 5, uid}, {4, 5, ^uint32(0)}, {16, 5, ^uint32(0)}, {32, 5, ^uint32(0)}} {
		raw = binary.LittleEndian.AppendUint16(raw, e.tag)
		raw = binary.LittleEndian.AppendUint16(raw, e.perm)
		raw = binary.LittleEndian.AppendUint32(raw, e.id)
	}
	return raw
}

func TestExtract_KeepsACLAndXattrs(t *testing.T) {
	p := newTestDirs(t, os.Geteuid())
	path := p.put(t, "theseusd", "good 1", "")
	for name, value := range map[string][]byte{"system.posix_acl_access": acl(nobody), "user.inventory": []byte("42")} {
		if err := unix.Setxattr(path, name, value, 0); err != nil {
			t.Fatalf("this test needs a file system with attributes: %v", err)
		}
	}
	want := must(AttributesOf(path))(t)
	if !strings.Contains(want.String(), "user.inventory") || !strings.Contains(want.String(), "system.posix_acl_access") {
		t.Fatal(want)
	}
	if found := p.prerequisites(t, path); len(found) > 0 {
		t.Errorf("found %v", found)
	}
	from := p.put(t, "from", "good 2", "")
	p.output(t, path, "extract", from)
	o := &Own{Path: path}
	if got := must(AttributesOf(o.Next(image(t, from))))(t); got != want {
		t.Errorf("the next executable has %s", got)
	}
}
