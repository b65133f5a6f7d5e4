package model

import "time"

// Rules are a package's requirements beyond the standard version rules.
type Rules struct {
	// Lowest is the oldest version that may upgrade to the package; "" allows any.
	Lowest string `json:"lowest,omitempty"`
	// Skips lists release lines, such as 3.3, that may upgrade to the package although the version
	// rules forbid it.
	Skips []string `json:"skips,omitempty"`

	Memory int64         `json:"memory,omitempty"` // bytes that each host must have
	Disk   int64         `json:"disk,omitempty"`   // bytes that must be free in addition to the package
	Backup time.Duration `json:"backup,omitempty"` // maximum age of the latest backup

	// Companions maps the name of another system to its compatible versions, such as ">= 3.4, <
	// 3.6". Operators record the installed versions in CompanionsProfile. In a return, "" accepts any version.
	Companions map[string]string `json:"companions,omitempty"`
	// Settings maps a param of SettingsProfile to its required value.
	Settings map[string]string `json:"settings,omitempty"`
	// Migrations maps the name of an earlier migration that the data must have had to the version that brought it.
	Migrations map[string]string `json:"migrations,omitempty" level:"12"`
}

// The profiles that Rules.Companions and Rules.Settings are checked against.
const (
	CompanionsProfile = "theseus-companions"
	SettingsProfile   = "theseus-settings"
)

// Package describes the staged package, as the API shows it.
type Package struct {
	Digest    string   `json:"digest"` // sha256:<hex>
	Size      int64    `json:"size"`
	Version   string   `json:"version"`
	Platforms []string `json:"platforms"` // sorted

	// Signer lists the IDs of the signing keys, and is "" if the package is unsigned. Keys holds
	// those that the member currently trusts, and Trusted reports whether they suffice.
	Signer  string       `json:"signer"`
	Trusted bool         `json:"trusted"`
	Keys    []TrustedKey `json:"keys"`

	Notes      string             `json:"notes"` // plain text for operators; may be empty
	Migrations []PackageMigration `json:"migrations"`
}

// PackageMigration is a migration that this upgrade will run.
type PackageMigration struct {
	Name  string         `json:"name"`
	Phase MigrationPhase `json:"phase"`
	Undo  bool           `json:"undo"` // the migration can reverse its changes for a rollback
}
