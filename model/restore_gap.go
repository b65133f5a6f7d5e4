package model

// RestoreGap is a part of a cluster's set-up that its backup names and cannot hold.
type RestoreGap struct {
	Kind GapKind `json:"kind"`
	Name string  `json:"name,omitempty"` // of a host, a receiver or a source of alerts
}

// GapKind classifies a RestoreGap.
type GapKind string

const (
	GapHost           GapKind = "host"
	GapReceiver       GapKind = "receiver"
	GapAlerts         GapKind = "alerts" // the URL of a source of alerts
	GapBackupSchedule GapKind = "backup-schedule"
	GapKeyLists       GapKind = "key-lists"
	GapUnknown        GapKind = "unknown" // the backup is older than protocol level 10, and names nothing
)
