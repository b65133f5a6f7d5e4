package galera

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/go-sql-driver/mysql"

	"github.com/theseusd/theseus/host/recipe/driver"
	"github.com/theseusd/theseus/model/manifest"
)

// node holds a server's status and variables by name.
type node map[string]string

// A node that is not ready answers SHOW, but no SELECT.
var questions = []string{
	"SHOW GLOBAL STATUS WHERE Variable_name LIKE 'wsrep%' OR Variable_name = 'Uptime'",
	"SHOW GLOBAL VARIABLES WHERE Variable_name IN ('version', 'datadir', 'wsrep_on', 'wsrep_cluster_address', 'wsrep_provider_options', 'innodb_fast_shutdown')",
}

// causalRead returns once every node has confirmed a message. A node that hangs is otherwise counted until
// evs.suspect_timeout has passed.
const causalRead = "SET STATEMENT wsrep_sync_wait = 1 FOR SELECT 'causal read', 1"

// ask logs in at the socket, and runs first before the questions. It ends its session properly, since the error log
// would list an aborted one.
func ask(ctx context.Context, in *driver.Instance, first ...string) (node, error) {
	l, err := readLogin(ctx, in)
	if err != nil {
		return nil, err
	}
	config := mysql.NewConfig()
	config.Net, config.Addr, config.User, config.Passwd, config.Logger = "unix", l.socket, l.user, l.password, &mysql.NopLogger{}
	connector, err := mysql.NewConnector(config)
	if err != nil {
		return nil, err
	}
	db := sql.OpenDB(connector)
	defer db.Close()
	ctx, cancel := in.Request(ctx)
	defer cancel()
	n := node{}
	for _, question := range append(first, questions...) {
		err := n.read(ctx, db, question)
		if refusal, ok := errors.AsType[*mysql.MySQLError](err); ok && string(refusal.SQLState[:]) == "28000" {
			return nil, in.Using(fmt.Errorf("log in to MariaDB: %w: set MYSQL_USER and MYSQL_PWD in %s", err, in.EnvFile()), loginKeys...)
		} else if err != nil {
			return nil, in.Using(fmt.Errorf("ask MariaDB: %w", err), "SOCKET")
		}
	}
	return n, nil
}

func (n node) read(ctx context.Context, db *sql.DB, question string) error {
	rows, err := db.QueryContext(ctx, question)
	if err != nil {
		return err
	}
	defer rows.Close()
	for rows.Next() {
		var name string
		var value sql.NullString
		if err := rows.Scan(&name, &value); err != nil {
			return err
		}
		n[name] = value.String
	}
	return rows.Err()
}

// healthy returns an error unless the node takes queries in the primary component. A node is ready from the moment
// at which it is first Synced, and stays so as a donor, which it becomes whenever a peer restarts.
func (n node) healthy() error {
	switch {
	case n["wsrep_on"] != "ON":
		return errors.New("the server is no node of Galera: wsrep_on is off")
	case n["wsrep_cluster_status"] != "Primary":
		return fmt.Errorf("the node is %s, and not in the primary component", n["wsrep_cluster_status"])
	case n["wsrep_ready"] != "ON":
		err := fmt.Errorf("the node is not ready: its state is %s", n["wsrep_local_state_comment"])
		const joining, donor, joined = "1", "2", "3"
		if state := n["wsrep_local_state"]; state == joining || state == donor || state == joined {
			return driver.Syncing(err)
		}
		return err
	}
	return nil
}

// spared returns an error unless the node is Synced, and the others are a majority of at least known nodes.
func (n node) spared(known int, envFile string) error {
	size, _ := strconv.Atoi(n["wsrep_cluster_size"]) // 0 refuses
	total, state := max(size, known), n["wsrep_local_state_comment"]
	switch err := n.healthy(); {
	case err != nil:
		return err
	case state != "Synced":
		return fmt.Errorf("the node is %s, not Synced: wait for the end of its state transfer or backup, or turn wsrep_desync off", state)
	case total < 3:
		return fmt.Errorf("with %d node(s), Galera has no majority while one restarts: add a node or an arbitrator, or accept that with ALLOW_OUTAGE=yes in %s on each host", total, envFile)
	case size-1 <= total/2:
		return fmt.Errorf("only %d of %d nodes would be left; the cluster has %s: start the others of %s, or remove them from wsrep_cluster_address", size-1, total, n["wsrep_incoming_addresses"], n["wsrep_cluster_address"])
	case n["wsrep_cluster_weight"] != "" && n["wsrep_cluster_weight"] == n.providerOption("pc.weight"):
		// A graceful stop takes this node's weight out of the total, so any other weight is enough.
		return errors.New("the other nodes have pc.weight=0, and would have no quorum: raise it on one of them")
	}
	return nil
}

// providerOption returns an entry of wsrep_provider_options, or "".
func (n node) providerOption(name string) string {
	_, rest, _ := strings.Cut("; "+n["wsrep_provider_options"], "; "+name+" = ")
	value, _, _ := strings.Cut(rest, ";")
	return value
}

// number parses a value such as 7 or 128M. It returns 0 for any other text.
func number(text string) float64 {
	digits := strings.TrimRight(strings.ToUpper(text), "KMGT")
	value, _ := strconv.ParseFloat(digits, 64)
	return value * math.Pow(1024, float64(strings.Index(" KMGT", strings.ToUpper(text[len(digits):]))))
}

// absence is how long a node is assumed to be away in its turn.
const absence = 5 * time.Minute

// longTerm lists MariaDB's series with long-term support, oldest first.
var longTerm = []string{"10.4", "10.5", "10.6", "10.11", "11.4", "11.8", "12.3"}

// mayChangeSeries applies the makers' conditions for a rolling upgrade to another series: no long-term series in between, a clean
// shutdown, and a gcache from which the node can catch up, since a full state transfer between two series fails.
func (n node) mayChangeSeries(to string) error {
	from := series(n["version"])
	if to == from {
		return nil
	}
	if to == "" {
		return errors.New("the new server's --version names no version, so the step cannot be checked: check the package's program")
	}
	for _, between := range longTerm {
		if manifest.Lower(from, between) && manifest.Lower(between, to) {
			return fmt.Errorf("a rolling upgrade from MariaDB %s to %s would skip %s: upgrade all nodes to %[3]s first", from, to, between)
		}
	}
	if number(n["innodb_fast_shutdown"]) >= 2 {
		return fmt.Errorf("innodb_fast_shutdown is %s, and another series needs a clean shutdown: run 'SET GLOBAL innodb_fast_shutdown = 1'", n["innodb_fast_shutdown"])
	}
	written := (number(n["wsrep_replicated_bytes"]) + number(n["wsrep_received_bytes"])) * absence.Seconds() / max(number(n["Uptime"]), absence.Seconds())
	if size := n.providerOption("gcache.size"); written > number(size) {
		return fmt.Errorf("gcache.size is %s, but the cluster writes %.0f MiB in %v, and a full state transfer to another series fails: raise it in wsrep_provider_options, and restart the nodes first", size, math.Ceil(written/(1<<20)), absence)
	}
	return nil
}
