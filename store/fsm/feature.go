package fsm

import (
	"cmp"

	"github.com/theseusd/theseus/model"
)

// Feature is a capability that operators can use once the cluster may write the command
// that it needs.
type Feature struct {
	Name  string
	What  string
	Needs Op
	Form  string // the conversion of the records that must be done first; "" for none
	Level int    // the protocol level of its fields, if that is above the command's
}

// Gate returns an error if the cluster does not allow the feature's command or fields yet.
func (f Feature) Gate(cluster model.Cluster) error {
	return cmp.Or(Gate(f.Needs, cluster), op{level: f.Level}.gate("the feature "+f.Name, cluster))
}

// Features lists the features in display order. Clients look them up by name, so a name
// is never removed.
func Features() []Feature {
	return append([]Feature{
		{Name: "run-options", What: "hold, hold-after, on-failure, ignore, await and force at the start of an upgrade", Needs: OpUpgradeRun},
		{Name: "pause", What: "pausing and resuming an upgrade", Needs: OpUpgradePause},
		{Name: "rollback", What: "rolling back an upgrade before it is completed", Needs: OpUpgradeRollback},
		{Name: "proof", What: "the first member's proof that the new version works, and can be rolled back", Needs: OpUpgradeProof},
		{Name: "leadership-floor", What: "leadership stays with members of the newest version that has led", Needs: OpClusterFloor},
		{Name: "digests", What: "members compare what two versions made of the same commands", Needs: OpStateDigest},
		{Name: "backups", What: "the automatic backup before a minor or major upgrade, and restoring", Needs: OpBackupMade},
		{Name: "jobs", What: "work that the cluster does once, whichever member leads", Needs: OpJobMake},
		{Name: "migrations", What: "migrations that packages bring, and writing parameters in batches", Needs: OpJobMigrate},
		{Name: "audit", What: "the audit trail: who changed what, and from where", Needs: OpAct},
		{Name: "soak", What: "the time between the end of a rollout and its completion, in which it can be rolled back", Needs: OpUpgradeSoak},
		{Name: "migration-undo", What: "stall limits for migrations, and undoing them in a rollback", Needs: OpJobUndo},
		{Name: "users", What: "more users, roles, and revoking tokens", Needs: OpUserCreate},
		{Name: "key-lists", What: "signed lists of trusted keys", Needs: OpKeysPut},
		{Name: "notifications", What: "messages about upgrades by webhook, mail and chat", Needs: OpNoticePut},
		{Name: "receipts", What: "signed receipts of upgrades", Needs: OpReceiptPut},
		{Name: "services", What: "upgrading and restarting adopted services", Needs: OpUpgradePass},
		{Name: "backup-schedule", What: "scheduled backups with retention", Needs: OpBackupSchedule},
		{Name: "profile-restore", What: "restoring single profiles from a backup into a running cluster", Needs: OpProfilesRestore},
		{Name: "troubles", What: "messages about members that are down, unhealthy services, drift and failed backups", Needs: OpTroublesPut},
		{Name: "hosts", What: "registered services, and patches, reboots and maintenance of hosts", Needs: OpHostsStart},
		{Name: "whole-host", What: "restarting unregistered units in a patch, and options and retries of the patch schedule",
			Needs: OpHostsStart, Level: WholeHostLevel},
		{Name: "cluster-identity", What: "one group for the instances of a cluster, whatever their services are called",
			Needs: OpHostsStart, Level: IdentityLevel},
		{Name: "proxy-order", What: "the order of turns considers the proxies in front of a leader", Needs: OpHostsStart, Level: ServingLevel},
		{Name: "proofs", What: "proofs of versions on the first hosts, and open runs that follow their schedule", Needs: OpHostProof},
		{Name: "steering", What: "blackouts, alerts and approvals", Needs: OpBlackoutPut},
		{Name: "observer-waves", What: "max-unavailable in an upgrade of Theseus", Needs: OpTurnWave, Level: ServingLevel},
		{Name: "migration-record", What: "the record of the migrations that the data has had",
			Needs: OpJobMigrate, Level: DataLevel},
		{Name: "service-migrations", What: "migrations in the packages of services", Needs: OpAttemptConfirm},
		{Name: "level-14", What: "the commands and records of release 1.9", Needs: OpClusterLevel, Level: 14},
	}, nextFeatures()...)
}
