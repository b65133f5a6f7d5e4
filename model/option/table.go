package option

import (
	"time"

	"github.com/theseusd/theseus/model"
)

// The nouns of the kinds of run that the CLI asks about.
const (
	SelfUpgrade    = "upgrade"
	ServiceUpgrade = "service-upgrade"
	Patch          = "patch"
)

var (
	upgrades = Kinds{"upgrades", []string{SelfUpgrade, ServiceUpgrade}}
	notHosts = Kinds{"upgrades and restarts", []string{SelfUpgrade, ServiceUpgrade, "service-restart"}}
	notSelf  = Kinds{"services and hosts", []string{ServiceUpgrade, "service-restart", Patch, "undo", "reboot"}}
	hosts    = Kinds{"patches and reboots", []string{Patch, "undo", "reboot"}}
	shipping = Kinds{"upgrades of services", []string{ServiceUpgrade}}
	patches  = Kinds{"patches", []string{Patch}}
)

// The groups of options. Those of Selecting make up model.Run.Selection, and a repeated run keeps them.
const (
	Selecting  = "to select and order hosts"
	Scheduling = "for scheduling"
	eachMember = "for each member"
	migrating  = "for data migrations"
	completing = "for completion"
	overriding = "to override checks"
)

// The defaults that every run records.
const (
	DefaultDeadline  = time.Hour
	DefaultProbation = 10 * time.Second
	DefaultSoak      = 30 * time.Minute
)

const (
	day  = 24 * time.Hour
	week = 7 * day
)

// Table lists the options, in the order of a transcript's first line and of an exported schedule.
var Table = []Option{
	{Name: model.OptionOn, Flag: "on", Type: Selector, Level: 9, Kinds: notSelf, Group: Selecting,
		Instead:  "leave it out, since theseusd is upgraded on every member",
		Help:     "only the `HOSTS` with these labels or names, such as env=staging or n1,n2 (not for theseusd)",
		HostHelp: "only the `HOSTS` with these labels or names, such as env=staging or n1,n2"},
	{Name: "exclude", Flag: "exclude", Type: List, Group: eachMember,
		Help:     "leave this member out, by name or id (repeatable; empty: none)",
		HostHelp: "leave this host out, by name or id (repeatable; empty: none)"},
	{Name: model.OptionParallel, Flag: "parallel", Type: Count, Level: 9, Kinds: hosts, Group: Selecting,
		Help: "how many hosts may be out at once, as a `NUMBER` or a percentage (default 1)"},
	{Name: model.OptionApart, Flag: "apart", Type: Label, Level: 9, Kinds: hosts, Group: Selecting,
		Help: "never take out two hosts that have the same value of this `LABEL`"},
	{Name: model.OptionFirst, Flag: "first", Type: Selector, Level: 9, Kinds: hosts, Group: Selecting,
		Help: "begin with these `HOSTS`, given as for --on"},
	{Name: model.OptionBake, Flag: "bake", Type: Duration, Most: 60 * day, Level: 9, Kinds: hosts, Group: Selecting,
		Help: "how long the hosts of --first must stay healthy before the others follow"},
	{Name: model.OptionRequireApproval, Flag: "require-approval", Type: Switch, Level: 11, Kinds: patches,
		Group: Selecting, Instead: "use --hold-after",
		Help: "give the other hosts only the updates that theseus run approve has approved"},

	{Name: "holdAfter", Flag: "hold-after", Type: Number, Group: eachMember,
		Help:     "pause after this number of members",
		HostHelp: "pause after this number of hosts"},
	{Name: "deadline", Flag: "deadline", Type: Duration, Default: DefaultDeadline, Least: time.Second, Most: week,
		Group:    eachMember,
		Help:     "time limit for the turn of each member",
		HostHelp: "time limit for the downloads, and for each time that a host has to wait"},
	{Name: "probation", Flag: "probation", Type: Duration, Default: DefaultProbation, Most: week, Group: eachMember,
		Help:     "how long each member must stay healthy on the new version",
		HostHelp: "how long each host must stay healthy before the next one starts"},
	{Name: model.OptionHealthWait, Flag: "health-wait", Type: Duration, Least: time.Second, Most: week, Level: 7,
		Kinds: notSelf, Group: eachMember, Instead: "use --deadline",
		Help: "how long a new version of a service may take to become healthy (default: the manifest's timeout)",
		HostHelp: "how long a host's services may take to become healthy " +
			"(default: the longest timeout of their manifests)"},
	{Name: "await", Flag: "await", Type: Duration, Most: week, Group: eachMember,
		Help: "how long to wait for members that are down before the run fails with nothing changed"},
	{Name: "onFailure", Flag: "on-failure", Type: Choice, Choices: []string{"halt", model.OnFailureRollback},
		Kinds: upgrades, Group: eachMember,
		Help: "what to do when a member fails: halt, or rollback (all members)"},
	{Name: model.OptionMaxUnavailable, Flag: "max-unavailable", Type: Count, Level: 7, Kinds: notHosts,
		Group: eachMember, Instead: "leave it out; a patch or a reboot has --parallel",
		Help: "the `NUMBER` or percentage that may be down at once: " +
			"of a service's instances, up to its manifest's limit, or of observers"},

	{Name: "mode", Flag: "mode", Type: Choice, Choices: []string{model.ModeComplete, model.ModeBackground},
		Kinds: upgrades, Group: migrating,
		Help: "how to migrate data: complete (during the upgrade; Theseus's own data takes no other writes meanwhile) " +
			"or background (while the cluster serves; you must run complete at the end)"},
	{Name: "throttle", Flag: "throttle", Type: Number, Kinds: upgrades, Group: migrating,
		Help: "maximum items per second for migrations (0: no limit)"},
	{Name: "stall", Flag: "stall", Type: Duration, Default: model.DefaultStall, Least: time.Second, Most: week,
		Level: 5, Kinds: upgrades, Group: migrating,
		Help: "how long a migration may block other writes without progress, before it is paused"},
	{Name: model.OptionNoOutage, Flag: "no-outage", Type: Switch, Level: 13, Kinds: shipping, Group: migrating,
		Help: "refuse a release that would stop its service, for an offline migration or because it has one instance"},
	{Name: "backup", Flag: "no-backup", Type: Waiver, Kinds: upgrades, Group: migrating,
		Help: "skip the automatic backup before a minor or major upgrade, or a migration"},

	{Name: "soak", Flag: "soak", Type: Duration, Default: DefaultSoak, Most: week, Level: 4, Kinds: notHosts,
		Group: completing,
		Help: "how long a rollback stays possible after the last member, " +
			"before the upgrade completes automatically (0: complete at once)"},
	{Name: "hold", Flag: "hold", Type: Switch, Kinds: notHosts, Group: completing,
		Help: "do not complete automatically; a rollback stays possible until you run complete"},

	{Name: "ignore", Flag: "ignore", Type: List, Group: overriding,
		Help:     "accept this soft finding, by `NAME` (repeatable); system upgrade check shows them",
		HostHelp: "accept this soft finding, by `NAME` (repeatable); --dry-run shows them"},
	{Name: "force", Flag: "force", Type: Switch, Kinds: upgrades, Group: overriding,
		Help: "retry a build that failed before"},

	{Name: "at", Flag: "at", Type: Text, Kinds: upgrades, Group: Scheduling,
		Help: `when to start: 22:00 (its next occurrence), "2026-11-21 22:00" or RFC 3339`},
	{Name: "window", Flag: "window", Type: Text, Group: Scheduling,
		Help:     "when members may be upgraded: " + windows,
		HostHelp: "when turns may begin: " + windows},
}

const windows = `"22:00-04:00", "Mon-Fri 22:00-04:00 Europe/Berlin"; separate several with ;`
