package postgresql

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"strconv"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/theseusd/theseus/host/recipe/driver"
)

// session is a connection with a time limit on each query. It reads columns as text, because pgx's codecs would add
// much code to the CLI.
type session struct {
	*pgconn.PgConn
	config *pgconn.Config
	in     *driver.Instance
}

func open(ctx context.Context, in *driver.Instance, config *pgconn.Config) (session, error) {
	ctx, cancel := in.Request(ctx)
	defer cancel()
	conn, err := pgconn.ConnectConfig(ctx, config)
	return session{conn, config, in}, err
}

// close says goodbye, without which the server logs an error.
func (s session) close(ctx context.Context) {
	ctx, cancel := s.in.Request(ctx)
	defer cancel()
	s.Close(ctx)
}

// query returns the columns of each row. NULL is nil.
func (s session) query(ctx context.Context, sql string, parameters ...[]byte) ([][][]byte, error) {
	ctx, cancel := s.in.Request(ctx)
	defer cancel()
	result := s.ExecParams(ctx, sql, parameters, nil, nil, nil).Read()
	return result.Rows, result.Err
}

// queryRow runs a query whose columns are the fields of T.
func queryRow[T any](ctx context.Context, s session, sql string) (row T, err error) {
	rows, err := s.query(ctx, sql)
	if err != nil {
		return row, err
	}
	if len(rows) == 0 {
		return row, errors.New("the query has returned no row")
	}
	return scan[T](rows[0])
}

// scan fills the fields of T, which are strings, booleans and integers.
func scan[T any](columns [][]byte) (row T, err error) {
	var none T
	fields := reflect.ValueOf(&row).Elem()
	if len(columns) != fields.NumField() {
		return none, fmt.Errorf("the query has returned %d columns, not %d", len(columns), fields.NumField())
	}
	for i, text := range columns {
		switch field := fields.Field(i); {
		case text == nil:
			return none, fmt.Errorf("the query has returned NULL for %s", fields.Type().Field(i).Name)
		case field.Kind() == reflect.String:
			field.SetString(string(text))
		case field.Kind() == reflect.Bool:
			field.SetBool(string(text) == "t")
		default:
			n, err := strconv.ParseInt(string(text), 10, 64)
			if err != nil {
				return none, err
			}
			field.SetInt(n)
		}
	}
	return row, nil
}
