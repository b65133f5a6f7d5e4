package pgbouncer

import (
	"cmp"
	"context"
	"net"
	"os"
	"strings"

	"github.com/theseusd/theseus/host/recipe/driver"
	"github.com/theseusd/theseus/host/recipe/pgclient"
)

// clients goes to a database, and not to the console. It takes no password from auth_file, whose accounts are the applications'.
func clients(_ context.Context, in *driver.Instance) ([]driver.Attempt, error) {
	c, err := readConfig(in)
	if err != nil {
		return nil, err
	}
	known := driver.Login{Database: c.firstDatabase()}
	if password := in.Getenv("PGPASSWORD"); password != "" {
		known.User = in.Getenv("PGUSER")
		known.Password = password
	}
	client := pgclient.Client{Login: in.ClientLogin(known), Stranger: c.firstUser(in), Proxy: true}
	host, port := c.listener(in)
	listen := cmp.Or(in.Getenv("PGHOST"), c.settings["listen_addr"].Value, host)
	attempts := client.Attempts(in, listen, port)
	if dir := c.socketDir(in).Value; dir != "" {
		for _, a := range client.At(net.JoinHostPort(dir, port)) {
			attempts = append(attempts, a.AsOptional())
		}
	}
	return attempts, nil
}

// firstDatabase returns the first name in the section databases, or "".
func (c *config) firstDatabase() string {
	inSection := false
	for _, line := range c.unlogged {
		name, _, isEntry := strings.Cut(line, "=")
		switch {
		case strings.HasPrefix(line, "["):
			inSection = strings.HasPrefix(line, "[databases]")
		case inSection && isEntry && !strings.ContainsAny(name, ";#*"):
			return strings.Trim(name, "\" \t")
		}
	}
	return ""
}

// firstUser returns the first name in auth_file, or "". pgbouncer logs an error for a name that it does not know.
func (c *config) firstUser(in *driver.Instance) string {
	text, _ := os.ReadFile(in.Path(c.settings["auth_file"].Value)) // the file is optional
	for line := range strings.Lines(string(text)) {
		if rest, quoted := strings.CutPrefix(strings.TrimSpace(line), `"`); quoted {
			name, _, _ := strings.Cut(rest, `"`)
			return name
		}
	}
	return ""
}
