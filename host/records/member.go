package records

import (
	"os"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/internal/text/textfile"
)

// MemberFile holds the name that the root helper gives to commands as THESEUS_MEMBER.
const MemberFile = "member.json"

const memberConfigFile = "/etc/theseus/config.yaml"

// configuredMember returns the name that root has given this host's member: the one in the daemon's configuration,
// if that is valid and only root can change it, and otherwise the host name.
func configuredMember(root string) (string, error) {
	var config struct {
		Name string `yaml:"name"`
	}
	if disk.CheckProtected(root, root+memberConfigFile) != nil {
		return os.Hostname()
	}
	raw, err := textfile.ReadFile(root+memberConfigFile, textfile.Limit)
	if err != nil || yaml.Unmarshal(raw, &config) != nil || config.Name == "" {
		return os.Hostname()
	}
	return config.Name, nil
}

// AsPinnedMember returns l with the member name that was pinned for a service, because a caller of the root
// helper must not choose any part of a command's environment. A registered service without a pin gets the name
// from configuredMember. For a service that was adopted before names were pinned, it pins the first caller's name.
// It refuses a caller with a different name if the manifest of the current tree or of image uses THESEUS_MEMBER.
func (l Local) AsPinnedMember(name, image string) (Local, error) {
	s, caller := l.Service(name), l.Member
	pinned, err := disk.ReadOptional[string](s.File(MemberFile))
	remedy := "delete " + s.File(MemberFile)
	if err == nil && pinned == "" && s.IsRegistered() {
		pinned, err = configuredMember(s.Root)
		remedy = "set it as `name` in " + s.Root + memberConfigFile + ", and let only root write that file"
	}
	if err != nil || pinned == caller {
		return l, err
	}
	if pinned == "" {
		return l, disk.WriteJSON(s.File(MemberFile), caller)
	}
	v, _ := s.View() // the operation reports a missing tree
	next, _ := s.Tree(image)
	for _, t := range []Tree{v.Current, next} {
		for _, line := range t.Manifest.Commands {
			switch {
			case !strings.Contains(line, "THESEUS_MEMBER"):
			case t.Registered:
				return l, host.Refused("the commands of %s use THESEUS_MEMBER, which is pinned to %s, but this member is named %s: "+
					"if that name is correct, %s", name, pinned, caller, remedy)
			default:
				return l, host.Refused("the commands of %s use THESEUS_MEMBER, which is pinned to %s, but this member is named %s: if that name is correct, run `theseus service adopt PACKAGE --member %[3]s%[4]s` on this host", name, pinned, caller, s.RootFlag())
			}
		}
	}
	l.Member = pinned
	return l, nil
}
