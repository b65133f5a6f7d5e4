package etcd

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/theseusd/theseus/host/recipe/driver"
)

// status is what a member says about itself.
type status struct {
	id                         uint64
	version                    string
	leads, hasLeader, learning bool
}

// status needs no login. In recent releases the method does, and then the metrics stand in for it.
func (c *client) status(ctx context.Context) (status, error) {
	m, err := c.call(ctx, "Maintenance/Status", nil)
	if !denied(err) {
		id, leader := m.message(1).number(2), m.number(4)
		return status{id, string(m.message(2)), leader == id && id != 0, leader != 0, m.number(10) == 1}, err
	}
	all, err := c.metrics(ctx)
	id, _ := strconv.ParseUint(strings.Join(all.labels("etcd_server_id", "server_id"), ""), 16, 64)
	return status{
		id: id, version: strings.Join(all.labels("etcd_server_version", "server_version"), ""),
		leads: all.has("etcd_server_is_leader"), hasLeader: all.has("etcd_server_has_leader"), learning: all.has("etcd_server_is_learner"),
	}, err
}

// healthy returns an error unless the member serves a linearizable read. etcd checks the login only after it has
// confirmed the read with a quorum. A learner serves none, and is healthy while it has a leader.
func (c *client) healthy(ctx context.Context, s status) error {
	if !s.hasLeader {
		return errors.New("the member has no leader")
	} else if s.learning {
		return nil
	}
	if _, err := c.call(ctx, "KV/Range", message{}.withText(1, "health")); err != nil && !denied(err) {
		return fmt.Errorf("the member serves no read: %w", err)
	}
	return nil
}

// member is an entry of the cluster's list.
type member struct {
	id                   uint64
	name                 string
	peerURLs, clientURLs []string
	learning             bool
	trouble              error // set by otherVoters
}

func (m member) String() string {
	return fmt.Sprintf("%x (%s)", m.id, strings.TrimSpace(m.name+" "+strings.Join(m.peerURLs, " ")))
}

func (c *client) members(ctx context.Context) (all []member, err error) {
	answer, err := c.admin(ctx, "Cluster/MemberList", nil)
	if err != nil {
		return nil, fmt.Errorf("list the members: %w", err)
	}
	for _, m := range answer.messages(2) {
		all = append(all, member{id: m.number(1), name: string(m.message(2)), peerURLs: m.texts(3), clientURLs: m.texts(4), learning: m.number(5) == 1})
	}
	return all, nil
}

// otherVoters returns the voters besides self, each with its trouble, if any.
func (c *client) otherVoters(ctx context.Context, self uint64) ([]member, error) {
	all, err := c.members(ctx)
	voters := slices.DeleteFunc(all, func(m member) bool { return m.learning || m.id == self })
	var asking sync.WaitGroup
	for i := range voters {
		asking.Go(func() { voters[i].trouble = c.ask(ctx, voters[i]) })
	}
	asking.Wait()
	return voters, err
}

// ask returns an error unless another voter is healthy. A client URL such as localhost leads elsewhere, so the answer
// must have the voter's ID. If no URL gives one, the voter counts while this member is connected to it,
// and it reacts at its peer URL.
func (c *client) ask(ctx context.Context, voter member) error {
	for _, url := range voter.clientURLs {
		s := c.settings
		s.url, s.metricsURL = url, url
		other, err := newClient(c.in, s)
		if err != nil {
			continue
		}
		if status, err := other.status(ctx); err == nil && status.id == voter.id {
			return other.healthy(ctx, status)
		}
	}
	all, err := c.metrics(ctx)
	if err != nil {
		return err
	}
	if !slices.Contains(all.labels("etcd_network_active_peers", "Remote"), fmt.Sprintf("%x", voter.id)) {
		return errors.New("it does not answer")
	}
	for _, peerURL := range voter.peerURLs { // a member may stay connected to one that hangs
		if err = c.knock(ctx, peerURL); err == nil {
			break
		}
	}
	return err
}

// knock returns an error unless a process reacts at a peer URL. It needs no certificate.
func (c *client) knock(ctx context.Context, peerURL string) error {
	_, address, _ := strings.Cut(peerURL, "://")
	conn, err := (&net.Dialer{Timeout: c.in.RequestLimit()}).DialContext(ctx, "tcp", address)
	if err != nil {
		return err
	}
	return driver.Reacts(conn.(*net.TCPConn), c.in.RequestLimit())
}
