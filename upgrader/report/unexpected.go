package report

import (
	"fmt"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/release"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// Unexpected returns an issue if a member runs a build that the upgrade on record did not install, with the
// build's origin if that is known.
func Unexpected(p ledger.Picture, m model.Member) []string {
	own := ownShown(p)
	var row *model.Progress
	if own != nil {
		row = own.Member(m.ID)
		if own.Archive.MislabelledOn(m) {
			return []string{rollout.Mislabel(m, own.Archive)}
		}
		if m.Image == own.Archive.Images[m.Platform] || row != nil && m.Image == row.Image && !rollout.Finished(*row) {
			return nil
		}
	}
	if row == nil && !release.Older(p.Cluster.Version, m.Version) {
		return nil
	}
	remedy := RemedyUnexpected(p, m)
	if p.RolledBack(m) {
		return []string{fmt.Sprintf("runs %s again, which was rolled back, and the cluster is at %s: its host may have been restored from a snapshot; %s",
			m.Version, p.Cluster.Version, remedy)}
	}
	if up := ledger.BroughtBy(p.Past, m); up != nil {
		return []string{fmt.Sprintf("runs %s, installed by an upgrade that was not completed (%s), and the cluster is at %s: %s",
			m.Version, pastOutcome(*up), p.Cluster.Version, remedy)}
	}
	if row == nil {
		return []string{fmt.Sprintf("runs %s, and the cluster is at %s: it joined with that version, or its binary was replaced outside of an upgrade; %s",
			m.Version, p.Cluster.Version, remedy)}
	}
	return []string{fmt.Sprintf("runs %s (%s), which this upgrade did not install: its binary was replaced outside of the upgrade; %s", m.Version, m.Image, remedy)}
}

// RemedyUnexpected returns the commands that bring all members to one build again.
func RemedyUnexpected(p ledger.Picture, m model.Member) string {
	version, first := p.Cluster.Version, ""
	if p.RolledBack(m) {
		m.Version, _ = p.Origin(m) // use the member's original version, so as not to advise upgrading the others to a rolled-back build
	}
	if up := ownShown(p); up != nil {
		if !release.Older(up.Archive.Version, version) {
			version = up.Archive.Version
		}
		if up.Status() == "working" {
			return "wait for the end of the upgrade: " + StatusHint
		}
		if up.Phase != model.PhaseFinished && !release.Older(version, m.Version) {
			return fmt.Sprintf("`%s` upgrades every member to %s", StartCommand(p.Cluster, up.Archive), version)
		}
		first = beforeNext(p, up, m)
	}
	if release.Older(version, m.Version) {
		version = m.Version
	}
	return fmt.Sprintf("%sbring every member to the same build of %s with its package: `%s`", first, version, packageCommand(p, version))
}

// beforeNext returns the steps that clear the upgrade on record before another one can start, or "".
func beforeNext(p ledger.Picture, up *model.Upgrade, m model.Member) (first string) {
	if up.Phase == model.PhaseFinished && !up.Completed {
		first = fmt.Sprintf("complete the upgrade without it: `theseus system upgrade complete --without %s`; ", m.Name)
	}
	if up != p.Release {
		first += "delete the record of the upgrade: `theseus system upgrade unstage`; "
	}
	return first
}
