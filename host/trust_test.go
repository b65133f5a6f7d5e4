package host_test

import (
	"os"
	"strings"
	"testing"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/hosttest"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/host/rootcall"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/staging"
)

func (f fixture) withKey(key staging.Key) fixture {
	f.key = key
	return f
}

// relay calls RelayKeys for a member that trusts one key, and returns the issues.
func (f fixture) relay(trusted staging.Key, lists ...model.KeyList) string {
	c := host.Config{Root: f.root, Trust: func() (staging.Trust, error) { return staging.TrustIn(0, []string{trusted.Public()}, 1) }}
	return strings.Join(hosttest.Must(rootcall.Open(c).RelayKeys(f.Context(), lists)), "\n")
}

func TestKeys_OnePerService(t *testing.T) {
	t.Parallel()
	f, other := installed(t), hosttest.NewKey(t)
	hosttest.Must(f.adopt(f.build("1.0.0"), f.key.Public()))
	list, pkg := hosttest.KeyList(model.KeyList{}, f.key, nil, f.key, other), f.withKey(other).build("1.1.0")
	f.wantProblem(f.install(pkg, list), model.Refused, "keys of its adoption")

	// Simulate a record written by an earlier release, or by an adoption that used the member's keys.
	file := records.Service{Root: f.root, Name: "app"}.File(records.AdoptionFile)
	f.write(file, strings.Replace(string(hosttest.Must(os.ReadFile(file))), `"ownKeys": true`, `"ownKeys": false`, 1))
	f.check(f.install(pkg))
}

func TestKeys_PinnedKeyRevokedByLaterList(t *testing.T) {
	t.Parallel()
	f, other := installed(t), hosttest.NewKey(t)
	hosttest.Must(f.adopt(f.build("1.0.0"), f.key.Public()))
	one := hosttest.KeyList(model.KeyList{}, hosttest.NewKey(t), nil, f.key, other)
	two := hosttest.KeyList(one, other, []model.TrustedKey{{Name: "stolen", Key: f.key.Public()}}, other)
	f.wantText(f.relay(other, one, two), "accepts no package", "--trusted-key")
	f.wantProblem(f.install(f.build("1.1.0"), one), model.Refused, "keys of its adoption")
}

func TestKeys_AdoptingAgainReplacesStolenKeys(t *testing.T) {
	t.Parallel()
	f, thief, fresh := installed(t), hosttest.NewKey(t), hosttest.NewKey(t)
	hosttest.Must(f.adopt(f.build("1.0.0"), f.key.Public()))
	lists := []model.KeyList{hosttest.KeyList(model.KeyList{}, f.key, nil, thief), hosttest.KeyList(model.KeyList{}, fresh, nil, fresh)}
	f.wantText(f.relay(fresh, lists...), "still trusts the key "+thief.Public(), "--trusted-key")

	hosttest.Must(f.adopt(f.withKey(fresh).build("1.0.0"), fresh.Public()))
	if issues := f.relay(fresh, lists...); issues != "" {
		t.Error(issues)
	}
	for _, stolen := range []staging.Key{f.key, thief} {
		f.wantProblem(f.install(f.withKey(stolen).build("1.1.0"), lists...), model.Refused, "keys of its adoption")
	}
}
