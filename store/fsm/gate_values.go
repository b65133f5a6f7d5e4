package fsm

import (
	"fmt"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/manifest"
	"github.com/theseusd/theseus/model/option"
)

// This file has the gate's rules on values: run options, kinds of run, stages of a host's work, and the commands
// of a manifest. An older member decodes such a value, and then ignores or misreads it.

func (c UpgradeStart) gate(cluster model.Cluster) error {
	if err := gateOptions(c.Options.More, cluster); err != nil {
		return err
	}
	return gateStages(c.Members, cluster)
}

func (c ScheduleDue) gate(cluster model.Cluster) error {
	return UpgradeStart{Options: c.Schedule.Options, Members: c.Members}.gate(cluster)
}

func (c UpgradeSchedule) gate(cluster model.Cluster) error {
	for _, s := range []*model.Schedule{c.Before, c.Schedule} {
		if s == nil {
			continue
		}
		if err := gateOptions(s.Options.More, cluster); err != nil {
			return err
		}
	}
	return nil
}

func (c PatchSchedule) gate(cluster model.Cluster) error {
	if c.Schedule == nil || c.Schedule.Options == nil {
		return nil
	}
	return gateOptions(c.Schedule.Options.More, cluster)
}

func (c StageAnnounce) gate(cluster model.Cluster) error {
	return gateArchive(c.Staging.Archive, cluster)
}

func (c StageCommit) gate(cluster model.Cluster) error { return gateRun(c.Upgrade, cluster) }

func (c ServiceRestart) gate(cluster model.Cluster) error { return gateRun(c.Upgrade, cluster) }

func (c HostsStart) gate(cluster model.Cluster) error { return gateRun(c.Upgrade, cluster) }

func (c HostWork) gate(cluster model.Cluster) error { return gateStage(c.Work.Stage, cluster) }

func (c NoticePut) gate(cluster model.Cluster) error {
	if c.Notice.Type != model.NoticeApproval {
		return nil
	}
	return op{level: DataLevel}.gate("the message "+c.Notice.Type, cluster) // an older member would choose other receivers
}

func gateRun(up model.Upgrade, cluster model.Cluster) error {
	if err := gateArchive(up.Archive, cluster); err != nil {
		return err
	}
	return UpgradeStart{Options: up.Options, Members: up.Members}.gate(cluster)
}

// gateArchive refuses a kind of run, or a manifest's command, that is newer than the cluster's level.
func gateArchive(a model.Archive, cluster model.Cluster) error {
	k := kind.OfArchive(a)
	if err := (op{level: k.Level}).gate("a run of the kind "+k.ID, cluster); err != nil {
		return err
	}
	if err := gateRequirements(a, cluster); err != nil {
		return err
	}
	return gateCommands(a.Services, cluster)
}

// gateRequirements refuses a package of services that has requirements, if older members would not check them.
func gateRequirements(a model.Archive, cluster model.Cluster) error {
	if !a.OfServices() || a.Rules == nil {
		return nil
	}
	return op{level: DataLevel}.gate("the field requires of "+a.Title(), cluster)
}

// gateCommands refuses builds whose manifest has a command that is too new for the cluster's level, because
// older members would skip that command.
func gateCommands(builds []model.ServiceBuild, cluster model.Cluster) error {
	for _, b := range builds {
		if name := manifest.Level8(b.Commands...); name != "" && cluster.Level < 8 {
			return op{level: 8}.gate("the "+name+" command of "+b.Name, cluster)
		}
	}
	return nil
}

// GateOption returns an error unless a cluster's protocol level allows an option of Options.More.
func GateOption(name string, cluster model.Cluster) error {
	o := option.Named(name)
	if !o.RecordedInMore() {
		return fmt.Errorf("run option %q: not known to this version", name)
	}
	return op{level: o.Level}.gate("run option "+name, cluster)
}

func gateOptions(more map[string]string, cluster model.Cluster) error {
	for name := range more {
		if err := GateOption(name, cluster); err != nil {
			return err
		}
	}
	return nil
}

// stageLevel returns the protocol level of a stage, or 0 if the stage is as old as the work of hosts.
func stageLevel(stage model.HostStage) int {
	switch stage {
	case model.HostUndoing:
		return WholeHostLevel
	case model.HostAwaitingStop:
		return ServingLevel
	}
	return 0
}

func gateStage(stage model.HostStage, cluster model.Cluster) error {
	return op{level: stageLevel(stage)}.gate("the stage "+string(stage), cluster)
}

func gateStages(rows []model.Progress, cluster model.Cluster) error {
	for _, row := range rows {
		if row.Host == nil {
			continue
		}
		if err := gateStage(row.Host.Stage, cluster); err != nil {
			return err
		}
	}
	return nil
}
