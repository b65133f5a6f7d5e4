package unit

import (
	"fmt"
	"os"
)

// needrestartFile cannot be the file of a service, whose name begins with a letter or a digit.
const needrestartFile = "/etc/needrestart/conf.d/theseus-_migrations.conf"

// needrestartText does not use override_rc, where an arbitrary one of the matching entries wins.
const needrestartText = `# Written by Theseus: a restart would cut off a migration, the root helper's backup,
# or an application that converts its data at its first start.
push @{$nrconf{blacklist_rc}}, qr{^theseus-migration-.*\.service\z}, qr{^theseus-service-helper\.service\z},
	map { m{([^/]+)\.d/[^/]+\z} ? qr{^\Q$1\E\z} : () } glob '/etc/systemd/system/*.d/` + tryName + `';
`

// ExemptMigrations keeps needrestart from restarting a migration, also if needrestart is installed only later.
func ExemptMigrations() error {
	_, err := writeDropIn(needrestartFile, needrestartText)
	if _, absent := os.Stat("/usr/sbin/needrestart"); err == nil || absent != nil { // /etc may be read-only
		return nil
	}
	return fmt.Errorf("keep needrestart from restarting a migration: %w", err)
}
