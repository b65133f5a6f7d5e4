//go:build era

package fsm

import (
	"encoding/json"

	"github.com/theseusd/theseus/internal/text/strictjson"
	"github.com/theseusd/theseus/model"
)

// Level is the highest protocol level that this build reads and writes.
const Level = 15

// OpEraMark is the extra command of builds with the era tag. In tests such builds simulate the next version:
// they add one command and one record field, both refused until completion.
const OpEraMark Op = "era.mark"

// EraMark records when the cluster version last changed.
type EraMark struct {
	Era model.Era `json:"era"`
}

func nextOps() map[Op]op {
	mark := with(markEra, EraMark{})
	mark.since = "1.1.0"
	return map[Op]op{OpEraMark: mark}
}

func markEra(e entry, c EraMark) error {
	cluster, err := must[model.Cluster](e.tx, bucketRecords, keyCluster)
	if err != nil {
		return err
	}
	cluster.Era = &c.Era
	return e.put(bucketRecords, keyCluster, cluster)
}

func nextFeatures() []Feature {
	return []Feature{
		{Name: "era", What: "the record of when the cluster version last moved", Needs: OpEraMark},
		{Name: "era-users", What: "users in the form of the next version", Needs: OpEraMark, Form: eraUsers},
	}
}

// eraUsers is the only conversion of era builds.
const eraUsers = "era-users"

func nextConversions() []Conversion {
	return []Conversion{{Name: eraUsers, Since: "1.1.0", Bucket: bucketUsers, Each: func(raw []byte) ([]byte, error) {
		var u model.User
		if err := strictjson.Known(raw, &u); err != nil {
			return nil, err
		}
		u.Era = 1
		return json.Marshal(u)
	}}}
}
