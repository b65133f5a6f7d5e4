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

	"github.com/theseusd/theseus/host/recipe/driver"
)

// askPeers returns these groups as their leaders see them. A group whose leader has just changed has none. A replica
// counts only if its server answers too, because a leader takes one that hangs for current for some seconds.
func (s server) askPeers(ctx context.Context, own []group) ([]group, error) {
	silent, views := s.peersIn(own), map[string]group{}
	if len(silent) == 0 {
		return own, nil
	}
	ask := s.askMonitors
	if s.user != "" || s.creds != "" {
		ask = s.askSystemAccount
	}
	heard := map[string]bool{s.Name: true}
	err := ask(ctx, func(name string, j jsz) bool {
		for _, g := range j.groups() {
			if g.Leader == name {
				views[g.name] = g
			}
		}
		heard[name] = true
		delete(silent, name)
		return len(silent) == 0
	})
	if len(heard) == 1 || slices.ContainsFunc(own, func(g group) bool { return silent[g.Leader] }) {
		return nil, s.in.Using(fmt.Errorf("no answer from %s: %w: if that server runs, set NATS_USER and NATS_PASSWORD, or NATS_CREDS, in %s to a user of the system account",
			strings.Join(slices.Sorted(maps.Keys(silent)), " and "), err, s.in.EnvFile()), "NATS_USER", "NATS_PASSWORD", "NATS_CREDS", "NATS_CA", "NATS_CERT")
	}
	led := slices.Clone(own)
	for i, g := range led {
		if view, found := views[g.name]; found {
			led[i] = view
		} else if g.Leader != s.Name {
			led[i].Leader = ""
		}
		for j, r := range led[i].Replicas {
			led[i].Replicas[j].Offline = r.Offline || !heard[r.Name]
		}
	}
	return led, nil
}

// peersIn returns the other servers of these groups, without the replicas that are known to be offline.
func (s server) peersIn(groups []group) map[string]bool {
	peers := map[string]bool{}
	for _, g := range groups {
		for _, r := range append([]replica{{Name: g.Leader}}, g.Replicas...) {
			if r.Name != "" && r.Name != s.Name && !r.Offline {
				peers[r.Name] = true
			}
		}
	}
	return peers
}

// askMonitors asks the servers behind the routes, at this server's monitoring port, until done returns true.
func (s server) askMonitors(ctx context.Context, done func(name string, j jsz) bool) error {
	routez, err := get[struct{ Routes []struct{ IP string } }](ctx, s, s.monitor+"/routez")
	if err != nil {
		return err
	}
	type answer struct {
		varz varz
		jsz  jsz
		err  error
	}
	peer, _ := url.Parse(s.monitor) // it has just answered
	asked, answers := map[string]bool{}, make(chan answer, len(routez.Routes))
	for _, route := range routez.Routes {
		if asked[route.IP] {
			continue
		}
		asked[route.IP], peer.Host = true, net.JoinHostPort(route.IP, peer.Port())
		go func(monitor string) {
			var a answer
			if a.varz, a.err = get[varz](ctx, s, monitor+"/varz"); a.err == nil {
				a.jsz, a.err = get[jsz](ctx, s, monitor+jszQuery)
			}
			answers <- a
		}(peer.String())
	}
	failure := errors.New("no route leads there")
	for range asked {
		if a := <-answers; a.err != nil {
			failure = a.err
		} else if done(a.varz.Name, a.jsz) {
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
