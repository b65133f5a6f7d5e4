package postgresql

import (
	"context"
	"fmt"
	"net"
	"strings"

	"github.com/theseusd/theseus/host/recipe/driver"
	"github.com/theseusd/theseus/host/recipe/pgclient"
)

const listenersQuery = `select current_setting('listen_addresses'), current_setting('port'), current_setting('data_directory')`

// clients tries the TCP listeners. The probe uses the socket, where the server's own user needs no password.
func clients(ctx context.Context, in *driver.Instance) ([]driver.Attempt, error) {
	s, err := connect(ctx, in)
	if err != nil {
		return nil, err
	}
	defer s.close(ctx)
	tcp, err := queryRow[struct{ Listen, Port, DataDir string }](ctx, s, listenersQuery)
	if err != nil {
		return nil, fmt.Errorf("ask for the listeners: %w", err)
	}
	var known driver.Login
	if own := s.config; own.Password != "" {
		known = driver.Login{User: own.User, Password: own.Password}
	}
	c := pgclient.Client{Login: in.ClientLogin(known)}
	crash := pgclient.LastCrash(ctx, s.PgConn, tcp.DataDir)
	if strings.TrimSpace(tcp.Listen) == "" && c.User != "" {
		return driver.WithCrash(c.At(net.JoinHostPort(s.config.Host, tcp.Port)), crash), nil
	}
	return driver.WithCrash(c.Attempts(in, tcp.Listen, tcp.Port), crash), nil
}
