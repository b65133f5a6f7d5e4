package host

import "context"

// Backups deletes the backups of a host's services.
type Backups interface {
	// DeleteBackups deletes backups by their names. It refuses a rollback's copy, and leaves a directory without a
	// record of Theseus.
	DeleteBackups(ctx context.Context, service string, names []string) error
}
