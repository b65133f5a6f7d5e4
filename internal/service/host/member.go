package host

import (
	"strings"

	"github.com/theseusd/theseus/internal/service/host/tree"
)

// memberFile holds the name that the root helper gives to commands as THESEUS_MEMBER.
const memberFile = "member.json"

// AsPinnedMember returns l with the member name that was pinned for a service, because a caller of the root
// helper must not choose any part of a command's environment. For a service that was adopted before names
// were pinned, it pins the first caller's name. It refuses a caller with a different name if the manifest of
// the current tree or of image uses THESEUS_MEMBER.
func (l Local) AsPinnedMember(name, image string) (Local, error) {
	s, caller := l.service(name), l.config.Member
	pinned, err := readOptional[string](s.file(memberFile))
	if err != nil || pinned == caller {
		return l, err
	}
	if pinned == "" {
		if err := tree.MakeDirs(s.dir()); err != nil { // a registered service may have no directory yet
			return l, err
		}
		return l, writeJSON(s.file(memberFile), caller)
	}
	v, _ := s.view() // the operation reports a missing tree
	next, _ := s.tree(image)
	for _, t := range []treeRecord{v.current, next} {
		for _, line := range t.Manifest.Commands {
			switch {
			case !strings.Contains(line, "THESEUS_MEMBER"):
			case t.Registered:
				return l, refused("the commands of %s use THESEUS_MEMBER, which is pinned to %s, but this member is named %s: if that name is correct, delete %s", name, pinned, caller, s.file(memberFile))
			default:
				return l, refused("the commands of %s use THESEUS_MEMBER, which is pinned to %s, but this member is named %s: if that name is correct, run `theseus service adopt PACKAGE --member %[3]s%[4]s` on this host", name, pinned, caller, s.rootFlag())
			}
		}
	}
	l.config.Member = pinned
	return l, nil
}
