package pgclient

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/theseusd/theseus/host/recipe/driver"
)

// mayWriteQuery is asked first, so that a standby, or a login without the right, causes no error in the server's log.
const mayWriteQuery = `select pg_catalog.pg_is_in_recovery(), pg_catalog.has_database_privilege(current_database(), 'temporary')`

// writeStatements leave no object and no row behind. They wait for no synchronous standby, since nothing is committed.
// The extension safeupdate refuses a change without a condition.
const writeStatements = `begin;
	create temporary table theseus_check (n int primary key);
	insert into pg_temp.theseus_check values (1);
	update pg_temp.theseus_check set n = 2 where n = 1;
	delete from pg_temp.theseus_check where n = 2;
	rollback`

// outsideCauses are the classes of SQLSTATE that a person or the load may cause: a read-only setting, a conflict, a lost right, a lack
// of resources, a lock, a cancelled statement or a shutdown, and an exception of a trigger.
var outsideCauses = []string{"25", "40", "42", "53", "55", "57", "P0"}

// write logs in, and changes a temporary table if the server is a primary.
func (c Client) write(ctx context.Context, address string) error {
	conn, err := c.logIn(ctx, address)
	if err != nil {
		return err
	}
	defer conn.Close(ctx)
	state := conn.ExecParams(ctx, mayWriteQuery, nil, nil, nil, nil).Read()
	switch {
	case state.Err != nil:
		return c.explain(state.Err)
	case len(state.Rows) != 1 || len(state.Rows[0]) != 2:
		return errors.New("the server answers a query with the wrong columns")
	case string(state.Rows[0][1]) != "t":
		return driver.Inconclusive(fmt.Errorf("grant %s the right TEMPORARY on the database %s", c.User, c.Database))
	case string(state.Rows[0][0]) == "t":
		return driver.ErrFollower
	}
	_, err = conn.Exec(ctx, writeStatements).ReadAll()
	answer, answered := errors.AsType[*pgconn.PgError](err)
	if answered && slices.Contains(outsideCauses, fmt.Sprintf("%.2s", answer.Code)) {
		return driver.Unreached(err)
	}
	return err
}
