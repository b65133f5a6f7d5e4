package rollout

import (
	"testing"

	"github.com/theseusd/theseus/model"
)

func TestNext_ServiceBackup(t *testing.T) {
	made := func(service string, run int) edit {
		return func(c *scene) { c.u.ServiceBackups = []model.ServiceBackup{{Service: service, Run: run}} }
	}
	const backUp, roll = string(BackUp), "upgrade.move rolling"
	checkCases(t, with(ofKV, isChecking, commands("backup")), decision, cases[string]{
		"the first host makes it":         {asIs, backUp},
		"no other host makes it":          {seenBy("n2"), ""},
		"an unhealthy host is passed":     {with(unhealthy("n1"), seenBy("n2")), backUp},
		"a released host is passed":       {with(released("n1"), seenBy("n2")), backUp},
		"an excluded host is passed":      {with(atStep(model.StepExcluded, "n1"), seenBy("n2")), backUp},
		"no host is healthy":              {with(unhealthy("n1"), unhealthy("n2"), unhealthy("n3")), backUp},
		"the leader waits for it":         {unhealthy("n1"), ""},
		"a check is pending":              {unchecked("n3"), ""},
		"made in this run":                {made("kv", 1), roll},
		"made of another service":         {made("web", 1), backUp},
		"made in an earlier run":          {made("kv", 0), backUp},
		"made before a host was upgraded": {with(made("kv", 0), areDone("n2")), roll},
		"declined":                        {noBackup, roll},
		"no backup command":               {commands(), roll},
		"a restart":                       {asRestart, roll},
	})
}
