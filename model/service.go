package model

import "time"

// RollbackRule says until when an upgrade of a service can be rolled back.
type RollbackRule string

const (
	RollbackAlways      RollbackRule = "always"
	RollbackUntilLast   RollbackRule = "until-last"   // until the last host starts the new version
	RollbackUntilLeader RollbackRule = "until-leader" // until the new version leads
	RollbackNever       RollbackRule = "never"
)

// ServiceBuild is what a package holds for one service.
type ServiceBuild struct {
	Name    string `json:"name"`
	Version string `json:"version"` // as the manifest writes it, such as 15.20
	// Image names the tree together with the manifest that came with it: sha256:<hex>.
	Image string `json:"image"`
	// Platform is that of the tree's ELF files, such as linux/amd64; "" fits every platform.
	Platform string `json:"platform,omitempty"`

	From     string        `json:"from,omitempty"`     // versions that it may follow; "" is the same x.y line
	Rollback RollbackRule  `json:"rollback,omitempty"` // "" is always within one x.y line, else until-last
	Timeout  time.Duration `json:"timeout"`            // of each step

	// Commands are the names of the optional commands that the manifest has, such as backup, sorted.
	Commands []string `json:"commands,omitempty"`
}
