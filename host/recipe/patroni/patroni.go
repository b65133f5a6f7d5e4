// Package patroni is the code of the recipe for PostgreSQL under Patroni.
package patroni

import (
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"github.com/theseusd/theseus/host/recipe"
	"github.com/theseusd/theseus/host/recipe/driver"
	"github.com/theseusd/theseus/host/recipe/pgclient"
	"github.com/theseusd/theseus/host/recipe/postgresql"
	"github.com/theseusd/theseus/model/manifest"
)

// Driver is called by the recipe patroni.
var Driver = driver.Driver{
	Name:      "patroni",
	Starts:    starts,
	Adapt:     adapt,
	Needs:     stores,
	Addresses: []string{"URL"},
	Probe:     probe,
	Clients:   clients,
	Full:      pgclient.IsFull,
	Cluster:   clusterID,
	Peers:     peerHosts,
	CanStop:   canStop,
	Commands: map[manifest.Command]func(context.Context, *driver.Instance) error{
		manifest.Check: check, manifest.SafeToStop: safeToStop, manifest.Drain: drain, manifest.Undrain: undrain, manifest.HandOver: handOver,
		recipe.DrainLimits: drainLimits,
	},
}

func adapt(recipe string, l recipe.Launch) string {
	o, err := readOptions(driver.NewInstance(l, func(string) string { return "" }, nil))
	if err != nil { // this user may not read them
		return recipe
	}
	return postgresql.AdaptFiles(recipe, o.program(), o["postgresql.data_dir"].Value)
}

// program returns the path of postgres, or "" if Patroni takes it from its PATH.
func (o options) program() string {
	if dir := o["postgresql.bin_dir"].Value; dir != "" {
		return filepath.Join(dir, "postgres")
	}
	return ""
}

// connect returns a client for this host's member, and that member's status.
func connect(ctx context.Context, in *driver.Instance) (c client, self status, err error) {
	c.in = in
	if c.settings, err = readSettings(ctx, in); err != nil {
		return c, self, err
	}
	if self, err = get[status](ctx, c, c.url+"/patroni"); err != nil {
		remedy := "start Patroni, or set URL"
		if errors.As(err, new(x509.UnknownAuthorityError)) {
			remedy = "set PATRONI_CTL_CACERT"
		} else if c.options["restapi.verify_client"].Value == "required" && !errors.Is(err, syscall.ECONNREFUSED) {
			remedy = "it asks for a client certificate: set PATRONI_CTL_CERTFILE and PATRONI_CTL_KEYFILE"
		}
		err = fmt.Errorf("%w: %s in %s", err, remedy, in.EnvFile())
	}
	return c, self, in.Using(err, "URL", "PATRONI_CTL_CACERT", "PATRONI_CTL_CERTFILE")
}

// probe reports the version of PostgreSQL. It asks neither the DCS nor the other members.
func probe(ctx context.Context, in *driver.Instance) (state driver.State, err error) {
	_, self, err := connect(ctx, in)
	if err != nil {
		return state, err
	}
	if err := self.checkRunning(); err != nil {
		return state, err
	}
	return driver.State{Version: fmt.Sprintf("%d.%d", self.ServerVersion/10000, self.ServerVersion%10000), Leader: self.leads()}, nil
}

// peerHosts returns the hosts of the members in the DCS.
func peerHosts(ctx context.Context, in *driver.Instance) (hosts []string, err error) {
	c, _, err := connect(ctx, in)
	if err != nil {
		return nil, err
	}
	cl, err := get[cluster](ctx, c, c.url+"/cluster")
	for _, m := range cl.Members {
		hosts = append(hosts, m.Host)
	}
	return hosts, err
}

// clusterID returns the scope and PostgreSQL's system identifier. A clone differs only in the first.
func clusterID(ctx context.Context, in *driver.Instance) (string, error) {
	_, self, err := connect(ctx, in)
	if err != nil {
		return "", err
	}
	if self.State != "running" || self.Patroni.Scope == "" || self.SystemID == "" {
		return "", fmt.Errorf("the member reports no scope and system identifier of a running PostgreSQL; its state is %q", self.State)
	}
	return self.Patroni.Scope + "/" + self.SystemID, nil
}

// check proves what the other commands need. A member that is down is left to the probes.
func check(ctx context.Context, in *driver.Instance) error {
	c, self, err := connect(ctx, in)
	if err != nil || self.State != "running" {
		return nil
	}
	if program := c.program(); program != "" {
		dir := cmp.Or(c.options["postgresql.config_dir"].Value, c.options["postgresql.data_dir"].Value)
		if err := postgresql.TryProgram(ctx, in, in.Path(program), in.Path(dir), ""); err != nil {
			return err
		}
	}
	if err := c.options.checkMemberCertificate(self.Patroni.Version); err != nil {
		return err
	}
	// Patroni checks the caller first, and then refuses a switchover that names no leader.
	request, cancel := in.Request(ctx)
	defer cancel()
	code, text, err := c.switchover(request, "", "")
	if err == nil && code != http.StatusBadRequest {
		err = fmt.Errorf("status %d, %s", code, text)
	}
	if err != nil {
		remedy := "add this host to restapi.allowlist, or set PATRONI_CTL_CERTFILE and PATRONI_CTL_KEYFILE"
		if code == http.StatusUnauthorized {
			remedy = "set PATRONI_RESTAPI_USERNAME and PATRONI_RESTAPI_PASSWORD"
		}
		return in.Using(fmt.Errorf("a switchover would be refused: %w: %s in %s", err, remedy, in.EnvFile()),
			"URL", "PATRONI_RESTAPI_USERNAME", "PATRONI_RESTAPI_PASSWORD", "PATRONI_CTL_CERTFILE")
	}
	return nil
}

// checkMemberCertificate returns an error if this member could not ask the others. Before 3.1, Patroni used the API's own
// certificate for that.
func (o options) checkMemberCertificate(version string) error {
	if o["restapi.verify_client"].Value != "required" || o["ctl.certfile"].Value != "" || manifest.Lower(version, "3.1.0") {
		return nil
	}
	return fmt.Errorf("a switchover would find no candidate: with verify_client: required, Patroni %s needs a client certificate "+
		"to ask its members: set ctl.certfile and ctl.keyfile in its configuration", version)
}

func safeToStop(ctx context.Context, in *driver.Instance) error {
	c, _, err := connect(ctx, in)
	if err != nil {
		return err
	}
	cl, err := c.survey(ctx)
	if err != nil {
		return err
	}
	return cl.spares(scalar(in.Getenv("MIN_REPLICAS")))
}

// canStop refuses a paused cluster. A member that is down is left to the probes.
func canStop(ctx context.Context, in *driver.Instance) error {
	if _, self, err := connect(ctx, in); err == nil && self.Pause {
		return errPaused
	}
	return nil
}

// rejoinLimit is how long a member may take to stream again.
const rejoinLimit = 4 * time.Minute

// awaitStreaming waits until a restarted replica streams, which its own status does not show. A replica that may not lead
// is left alone: it may be a delayed one.
func awaitStreaming(ctx context.Context, in *driver.Instance) error {
	return driver.Await(ctx, rejoinLimit, time.Second, func(ctx context.Context) error {
		c, _, err := connect(ctx, in)
		if err != nil {
			return err
		}
		cl, err := c.survey(ctx)
		if m := cl.self; err == nil && m.trouble != nil && m.mayLead() && !m.Tags.NoStream.isOn() {
			err = fmt.Errorf("%s does not follow %s: %w: see PostgreSQL's log", m.Name, cl.leader.Name, m.trouble)
		}
		return err
	})
}

// handOver switches over, and waits until this member follows the new leader, so that the stop interrupts neither
// a rewind nor the only synchronous standby.
func handOver(ctx context.Context, in *driver.Instance) error {
	c, self, err := connect(ctx, in)
	if err != nil || !self.leads() {
		return err
	}
	var before cluster
	if err := driver.Await(ctx, rejoinLimit, time.Second, func(ctx context.Context) error {
		cl, err := c.survey(ctx)
		switch {
		case err != nil:
			return err
		case cl.self.leads():
			before = cl
			return c.moveLeader(ctx, cl)
		}
		return nil
	}); err != nil {
		return err
	}
	return driver.Await(ctx, rejoinLimit, time.Second, func(ctx context.Context) error {
		cl, err := c.survey(ctx)
		if err != nil {
			return err
		}
		for _, m := range cl.Members {
			streamed := slices.ContainsFunc(before.Members, func(old member) bool { return old.Name == m.Name && old.trouble == nil })
			if streamed && m.trouble != nil && m.mayLead() {
				return fmt.Errorf("%s does not follow the new leader %s: %w", m.Name, cl.leader.Name, m.trouble)
			}
		}
		return nil
	})
}

// moveLeader asks for a switchover to the best candidate that Patroni accepts.
func (c client) moveLeader(ctx context.Context, cl cluster) error {
	candidates, err := cl.candidates()
	slices.SortStableFunc(candidates, func(a, b member) int {
		return cmp.Or(c.in.Preference(ctx, a.Host)-c.in.Preference(ctx, b.Host), cmp.Compare(b.Tags.Priority.or(1), a.Tags.Priority.or(1)), cmp.Compare(a.lag, b.lag))
	})
	for _, m := range candidates {
		code, text, sendErr := c.switchover(ctx, cl.self.Name, m.Name)
		if code == http.StatusOK {
			return nil
		}
		err = errors.Join(err, fmt.Errorf("switch over to %s: %w", m.Name, cmp.Or(sendErr, errors.New(text))))
		if code != http.StatusPreconditionFailed { // the switchover may be under way
			break
		}
	}
	return err
}
