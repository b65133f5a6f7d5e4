package patroni

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/theseusd/theseus/host/recipe/driver"
	"github.com/theseusd/theseus/host/recipe/pgclient"
)

// clients tries PostgreSQL's listeners, by default with Patroni's own login, and the page by which a balancer finds this member.
func clients(ctx context.Context, in *driver.Instance) ([]driver.Attempt, error) {
	c, _, err := connect(ctx, in)
	if err != nil {
		return nil, err
	}
	option := func(variable, path string) string {
		return cmp.Or(in.Process().Getenv(variable), c.options[path].Value)
	}
	var superuser driver.Login
	superuser.Password = option("PATRONI_SUPERUSER_PASSWORD", "postgresql.authentication.superuser.password")
	if superuser.Password != "" {
		superuser.User = cmp.Or(option("PATRONI_SUPERUSER_USERNAME", "postgresql.authentication.superuser.username"), "postgres")
	}
	hosts, port := splitListen(option("PATRONI_POSTGRESQL_LISTEN", "postgresql.listen"))
	dataDir := in.Path(option("PATRONI_POSTGRESQL_DATA_DIR", "postgresql.data_dir"))
	attempts := pgclient.Client{Login: in.ClientLogin(superuser), DataDir: dataDir}.Attempts(in, hosts, port)
	attempts = append(attempts, driver.Try("a balancer's check", c.url, c.answersBalancer))
	return append(attempts, driver.Try("a balancer's check for the leader", c.url, c.deniesLeading)), nil
}

// splitListen parses a value such as 127.0.0.1,10.0.0.1:5432.
func splitListen(listen string) (hosts, port string) {
	at := strings.LastIndex(listen, ":")
	if at < 0 {
		return cmp.Or(listen, "localhost"), "5432"
	}
	return listen[:at], listen[at+1:]
}

// answersBalancer asks for the page of this member's role. A replica with the tag noloadbalance has none.
func (c client) answersBalancer(ctx context.Context) error {
	self, err := get[status](ctx, c, c.url+"/patroni")
	if err != nil {
		return err
	}
	page := "/replica"
	switch {
	case self.Role == "standby_leader":
		page = "/standby-leader"
	case self.leads():
		page = "/primary"
	case self.Tags.NoLoadBalance.isOn():
		page = "/health"
	}
	code, _, err := c.send(ctx, http.MethodOptions, c.url+page, nil)
	if err == nil && code != http.StatusOK {
		return driver.Unreached(fmt.Errorf("%s answers %d", page, code)) // the roles may be changing
	}
	return err
}

// deniesLeading passes unless a replica answers the page of the leader. A balancer on another host would then send it writes.
func (c client) deniesLeading(ctx context.Context) error {
	code, _, err := c.send(ctx, http.MethodOptions, c.url+"/primary", nil)
	if err != nil || code != http.StatusOK {
		return err
	}
	self, err := get[status](ctx, c, c.url+"/patroni")
	if err == nil && self.Role == "replica" {
		return driver.Unreached(errors.New("/primary answers 200 on a replica")) // the roles may be changing
	}
	return err
}
