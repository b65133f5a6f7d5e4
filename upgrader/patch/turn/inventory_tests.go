package turn

import (
	"context"
	"slices"
	"time"

	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/manifest"
	"github.com/theseusd/theseus/upgrader/agent"
	"github.com/theseusd/theseus/upgrader/agent/local"
)

// pathHostTests asks a member for its Tests.
const pathHostTests = "/host/tests"

// Tests says what can notice a bad update on a host, besides the probes of its services.
type Tests struct {
	Logins []string   // the services at which a client check logs in
	Own    model.Need // whether host.yaml has the command healthy
	// OwnFails is set if that command fails now.
	OwnFails bool
}

// testsLimit is how long an operator waits for the checks of a host.
const testsLimit = 15 * time.Second

// answerTests repeats the checks whose results are old, since one that fails before a turn does not count in it.
func (w *Inventory) answerTests(ctx context.Context, _ struct{}) (Tests, error) {
	tests := Tests{Own: ownTest(w.ServiceRoot)}
	if tests.Own != model.NeedNo {
		tests.OwnFails = w.monitor.ReviewOwnTest(ctx, agent.FreshPolls) != ""
	}
	instances, _ := w.monitor.Instances()
	for _, in := range instances {
		checks, err := w.monitor.WorkingChecks(ctx, in.Service)
		if err != nil {
			return tests, err
		}
		if slices.ContainsFunc(checks, manifest.ClientCheck.IsLogin) {
			tests.Logins = append(tests.Logins, in.Service)
		}
	}
	return tests, nil
}

func ownTest(root string) model.Need {
	c, err := system.ReadConfig(root)
	switch {
	case err != nil: // root may have closed the file to other users
		return model.NeedUnknown
	case c.Healthy == "":
		return model.NeedNo
	}
	return model.NeedYes
}

// Tests asks some members for their Tests. Members that do not answer are missing.
func (w *Inventory) Tests(ctx context.Context, members map[string]model.Member) map[string]Tests {
	ctx, cancel := context.WithTimeout(ctx, testsLimit)
	defer cancel()
	return local.AskAll(members, func(id string) (tests Tests, answered bool) {
		err := w.Cluster.Call(ctx, id, pathHostTests, struct{}{}, &tests)
		return tests, err == nil
	})
}
