package lab

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
)

// OnDebian returns the value for the hosts' release. DEBIAN=12 or DEBIAN=13 in the environment selects the release.
// The default is 13 on a machine with Debian 13, and 12 on any other.
func OnDebian[T any](twelve, thirteen T) T {
	release := os.Getenv("DEBIAN")
	if release == "" && machineSuite() == "trixie" {
		release = "13"
	}
	if release == "13" {
		return thirteen
	}
	return twelve
}

// hostSuite returns the codename of the hosts' release.
func hostSuite() string { return OnDebian("bookworm", "trixie") }

// machineSuite returns the codename of this machine's release, or "" if it has none.
var machineSuite = sync.OnceValue(func() string {
	text, _ := os.ReadFile("/etc/os-release") // checkRelease reports a missing codename
	for line := range strings.Lines(string(text)) {
		if suite, found := strings.CutPrefix(line, "VERSION_CODENAME="); found {
			return strings.Trim(suite, "\"\n")
		}
	}
	return ""
})

func checkRelease() error {
	if release := os.Getenv("DEBIAN"); release != "" && release != "12" && release != "13" {
		return fmt.Errorf("DEBIAN is %q: set it to 12 or 13", release)
	}
	if suite := machineSuite(); suite != "bookworm" && suite != "trixie" {
		return fmt.Errorf("the hosts need the apt of Debian 12 or 13, and the codename in /etc/os-release is %q", suite)
	}
	return nil
}

// fetchOtherLists makes an apt configuration with this machine's mirrors, for the suite $2 instead of $1.
const fetchOtherLists = `dir=${APT_CONFIG%/*}; mkdir -p "$dir/lists/partial" "$dir/sources"; cd "$dir"
for file in /etc/apt/sources.list /etc/apt/sources.list.d/debian.sources; do
	[ ! -e $file ] || sed "s/$1/$2/g" $file > sources/${file##*/}
done
cat > apt.conf <<END
Dir { Etc::SourceList "/dev/null"; Etc::SourceParts "$dir/sources"; State::Lists "$dir/lists"; State::status "/dev/null"; Cache "$dir"; };
APT::Sandbox::User "root";
END
apt-get update -qq --error-on=any`

var otherLists struct {
	sync.Once
	err error
}

// AptEnv returns an environment in which this machine's apt offers the packages of the hosts' release. root comes
// from HostRoot or StockRoot, and is passed on as ROOT.
func AptEnv(ctx context.Context, root string) ([]string, error) {
	env := append(os.Environ(), "ROOT="+root)
	if hostSuite() == machineSuite() {
		return env, nil
	}
	env = append(env, "APT_CONFIG="+filepath.Join(filepath.Dir(root), hostSuite()+"-apt/apt.conf"))
	otherLists.Do(func() {
		_, otherLists.err = Output(ctx, "/", env, "sh", "-ec", fetchOtherLists, "sh", machineSuite(), hostSuite())
	})
	return env, otherLists.err
}
