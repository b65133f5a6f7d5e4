package lab

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"sync"
)

// OnDebian returns the value for the hosts' release: Debian 12, or 13 if the environment has DEBIAN=13.
func OnDebian[T any](twelve, thirteen T) T {
	if os.Getenv("DEBIAN") == "13" {
		return thirteen
	}
	return twelve
}

func checkRelease() error {
	if release := os.Getenv("DEBIAN"); release != "" && release != "12" && release != "13" {
		return fmt.Errorf("DEBIAN is %q: set it to 12 or 13", release)
	}
	return nil
}

// fetchTrixieLists makes an apt configuration with this machine's mirrors, for Debian 13.
const fetchTrixieLists = `dir=${APT_CONFIG%/*}; mkdir -p "$dir/lists/partial" "$dir/sources"; cd "$dir"
for file in /etc/apt/sources.list /etc/apt/sources.list.d/debian.sources; do
	[ ! -e $file ] || sed s/bookworm/trixie/g $file > sources/${file##*/}
done
cat > apt.conf <<END
Dir { Etc::SourceList "/dev/null"; Etc::SourceParts "$dir/sources"; State::Lists "$dir/lists"; State::status "/dev/null"; Cache "$dir"; };
APT::Sandbox::User "root";
END
apt-get update -qq --error-on=any`

var trixieLists struct {
	sync.Once
	err error
}

// AptEnv returns an environment in which this machine's apt offers the packages of the hosts' release. root comes
// from HostRoot or StockRoot, and is passed on as ROOT.
func AptEnv(ctx context.Context, root string) ([]string, error) {
	env := append(os.Environ(), "ROOT="+root)
	if OnDebian(true, false) {
		return env, nil
	}
	env = append(env, "APT_CONFIG="+filepath.Dir(root)+"/trixie-apt/apt.conf")
	trixieLists.Do(func() { _, trixieLists.err = Output(ctx, "/", env, "sh", "-ec", fetchTrixieLists) })
	return env, trixieLists.err
}
