package turn

import (
	"context"
	"encoding/json"

	"github.com/theseusd/theseus/host/installer"
	"github.com/theseusd/theseus/host/pkgmgr"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/upgrader/peer"
)

// pathHostMentions asks a member whether the changelogs of its host's packages name a CVE id.
const pathHostMentions = "/host/mentions"

type mentionsQuestion struct {
	CVE      string
	Packages []string
}

func answerHostMentions(ctx context.Context, raw json.RawMessage) (any, error) {
	var q mentionsQuestion
	if err := json.Unmarshal(raw, &q); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, statusLimit)
	defer cancel()
	return pkgmgr.Mentions(ctx, installer.Manager(system.Config{}), q.CVE, q.Packages)
}

// Mentions has a member look for a CVE id in the changelogs of installed packages.
func (w *Inventory) Mentions(ctx context.Context, member, cve string, packages []string) (found []system.Mention, err error) {
	ctx, cancel := context.WithTimeout(ctx, statusLimit+peer.Limit)
	defer cancel()
	err = w.Cluster.Call(ctx, member, pathHostMentions, mentionsQuestion{cve, packages}, &found)
	return found, err
}
