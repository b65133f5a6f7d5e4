package export

import (
	"errors"

	"github.com/theseusd/theseus/internal/text/strictjson"
	"github.com/theseusd/theseus/model"
)

// The keys of the records of the kind Migrations, in their order.
const (
	MigrationsKey = "migrations" // a model.MigrationRecord
	OwedKey       = "owed"       // a list of model.OwedMigration; absent if the services owe none
)

// CheckMigrations returns an error unless r is a valid record of the kind Migrations.
func CheckMigrations(r Record) error {
	switch string(r.Key) {
	case MigrationsKey:
		return strictjson.Known(r.Value, &model.MigrationRecord{})
	case OwedKey:
		return strictjson.Known(r.Value, &[]model.OwedMigration{})
	}
	return errors.New("its key is neither " + MigrationsKey + " nor " + OwedKey)
}
