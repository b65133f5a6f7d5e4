package nats

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/url"
	"slices"
	"strconv"
	"strings"

	client "github.com/nats-io/nats.go"

	"github.com/theseusd/theseus/cmd/theseus/internal/driver"
)

// askLeaders returns these groups as their leaders see them. A group whose leader has just changed has none.
func (s server) askLeaders(ctx context.Context, own []group) ([]group, error) {
	missing, views := map[string]bool{}, map[string]group{}
	for _, g := range own {
		if g.Leader != "" && g.Leader != s.Name {
			missing[g.Leader] = true
		}
	}
	if len(missing) == 0 {
		return own, nil
	}
	ask := s.askMonitors
	if s.user != "" || s.creds != "" {
		ask = s.askSystemAccount
	}
	err := ask(ctx, func(name string, j jsz) bool {
		for _, g := range j.groups() {
			if g.Leader == name {
				views[g.name] = g
			}
		}
		delete(missing, name)
		return len(missing) == 0
	})
	if len(missing) > 0 {
		return nil, s.in.Using(fmt.Errorf("ask %s about the replicas: %w: set NATS_USER and NATS_PASSWORD, or NATS_CREDS, in %s to a user of the system account",
			strings.Join(slices.Sorted(maps.Keys(missing)), " and "), err, s.in.EnvFile()), "NATS_USER", "NATS_PASSWORD", "NATS_CREDS", "NATS_CA", "NATS_CERT")
	}
	led := slices.Clone(own)
	for i, g := range led {
		if view, found := views[g.name]; found {
			led[i] = view
		} else if g.Leader != s.Name {
			led[i].Leader = ""
		}
	}
	return led, nil
}

// askMonitors asks the server behind each route, at this server's monitoring port, until done returns true.
func (s server) askMonitors(ctx context.Context, done func(name string, j jsz) bool) error {
	routez, err := get[struct{ Routes []struct{ IP string } }](ctx, s, s.monitor+"/routez")
	if err != nil {
		return err
	}
	peer, _ := url.Parse(s.monitor) // it has just answered
	asked, failure := map[string]bool{}, errors.New("no route leads there")
	for _, route := range routez.Routes {
		if asked[route.IP] {
			continue
		}
		asked[route.IP], peer.Host = true, net.JoinHostPort(route.IP, peer.Port())
		v, err := get[varz](ctx, s, peer.String()+"/varz")
		var j jsz
		if err == nil {
			j, err = get[jsz](ctx, s, peer.String()+jszQuery)
		}
		if err != nil {
			failure = err
		} else if done(v.Name, j) {
			return nil
		}
	}
	return failure
}

// askSystemAccount asks all servers through this one, until done returns true.
func (s server) askSystemAccount(ctx context.Context, done func(name string, j jsz) bool) error {
	host := driver.Dialable(s.Host)
	config, err := s.tls.Config(host)
	if err != nil {
		return err
	}
	options := []client.Option{client.Name("theseus"), client.NoReconnect(), client.Timeout(s.in.RequestLimit()), client.UserInfo(s.user, s.password)}
	if s.TLSRequired {
		options = append(options, client.Secure(config))
	}
	if s.creds != "" {
		options = append(options, client.UserCredentials(s.creds))
	}
	c, err := client.Connect(net.JoinHostPort(host, strconv.Itoa(s.Port)), options...)
	if err != nil {
		return err
	}
	defer c.Close()
	answers, err := c.SubscribeSync(c.NewInbox())
	if err != nil {
		return err
	}
	if err := c.PublishRequest("$SYS.REQ.SERVER.PING.JSZ", answers.Subject, []byte(jszRequest)); err != nil {
		return err
	}
	ctx, cancel := s.in.Request(ctx)
	defer cancel()
	for {
		m, err := answers.NextMsgWithContext(ctx)
		if err != nil {
			return err
		}
		var answer struct {
			Server struct{ Name string }
			Data   jsz
		}
		if err := json.Unmarshal(m.Data, &answer); err != nil || done(answer.Server.Name, answer.Data) {
			return err
		}
	}
}
