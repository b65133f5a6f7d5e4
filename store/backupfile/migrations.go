package backupfile

import (
	"errors"

	"github.com/theseusd/theseus/internal/text/strictjson"
	"github.com/theseusd/theseus/model"
)

// MigrationsKey is the key of the only record of the kind Migrations.
const MigrationsKey = "migrations"

// ReadMigrations decodes the record of the kind Migrations.
func ReadMigrations(r Record) (record model.MigrationRecord, err error) {
	if string(r.Key) != MigrationsKey {
		return record, errors.New("its key is not " + MigrationsKey)
	}
	err = strictjson.Known(r.Value, &record)
	return record, err
}
