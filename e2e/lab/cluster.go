package lab

import (
	"context"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/theseusd/theseus/internal/lists"
	"github.com/theseusd/theseus/model"
)

// Plan configures a cluster.
type Plan struct {
	Dir        string // holds all of the cluster's files
	Bin        string // directory with the initial theseusd and theseus
	TrustedKey string // file; empty: unsigned packages are allowed
	Size       int    // 0: three
	Voters     int    // the other members are observers; 0: all vote
	APIPort    int    // for every member; 0: pick free ports
	User       *syscall.Credential
	Env        []string
	// Prepare is called with each member when it is installed, before its first start.
	Prepare func(*Member) error
}

// Cluster is a set of joined members and an admin login.
type Cluster struct {
	Members []*Member
	CA      *x509.CertPool
	CAFile  string
	Auth    string // an Authorization header
	Token   string // the bearer token in Auth
	cli     string
}

// Install installs the members, and starts none. On error it also returns the partial cluster.
func Install(p Plan) (*Cluster, error) {
	c := &Cluster{cli: filepath.Join(p.Bin, "theseus")}
	if p.Size == 0 {
		p.Size = 3
	}
	for i := range p.Size {
		m, err := p.Install(i)
		if err != nil {
			return c, err
		}
		c.Members = append(c.Members, m)
	}
	return c, nil
}

// Start starts the first member and joins the others by token. On error it also returns the partial cluster,
// so that its logs can be read; the caller must still Stop it.
func Start(ctx context.Context, p Plan) (*Cluster, error) {
	c, err := Install(p)
	if err != nil {
		return c, err
	}
	if err := c.bootstrap(ctx, c.Members[0]); err != nil {
		return c, fmt.Errorf("start the first member: %w", err)
	}
	for _, m := range c.Members[1:] {
		if err := c.Join(ctx, m); err != nil {
			return c, fmt.Errorf("join %s: %w", m.Name, err)
		}
	}
	return c, nil
}

// Install installs member i, on a loopback address of its own.
func (p Plan) Install(i int) (*Member, error) {
	name, host := fmt.Sprintf("n%d", i+1), fmt.Sprintf("127.0.0.%d", i+1)
	m := &Member{Name: name, Dir: filepath.Join(p.Dir, name), User: p.User, Env: p.Env, Args: []string{"--allow-unsigned"}}
	if p.TrustedKey != "" {
		m.Args = []string{"--trusted-key", p.TrustedKey}
	}
	if p.Voters > 0 && i >= p.Voters {
		m.Args = append(m.Args, "--observer")
	}
	if err := m.assignAddresses(host, p.APIPort); err != nil {
		return nil, err
	}
	if err := m.install(p.Bin); err != nil || p.Prepare == nil {
		return m, err
	}
	return m, p.Prepare(m)
}

// bootstrap starts the first member and logs in.
func (c *Cluster) bootstrap(ctx context.Context, m *Member) error {
	if err := m.Start(); err != nil {
		return err
	}
	if err := m.AwaitReady(ctx); err != nil {
		return err
	}
	return c.Enter(ctx, m)
}

// Enter trusts the CA of the first member, m, and logs in.
func (c *Cluster) Enter(ctx context.Context, m *Member) error {
	c.CAFile = filepath.Join(m.Data(), "tls", "ca.pem")
	var err error
	if c.CA, err = Trust(c.CAFile); err != nil {
		return err
	}
	return c.LogIn(ctx, m)
}

// LogIn fetches one token for reuse, because password checks are deliberately slow.
func (c *Cluster) LogIn(ctx context.Context, m *Member) error {
	password, err := m.Password()
	if err != nil {
		return err
	}
	c.Auth = "Basic " + base64.StdEncoding.EncodeToString([]byte("admin:"+password))
	var answer struct{ Token string }
	if err := c.Get(ctx, m, "/api/v3/users/admin/token?ttl=86400", &answer); err != nil {
		return fmt.Errorf("log in: %w", err)
	}
	c.Token, c.Auth = answer.Token, "Bearer "+answer.Token
	return nil
}

// Password returns the admin password that m generated at its first start.
func (m *Member) Password() (string, error) {
	raw, err := os.ReadFile(filepath.Join(m.Data(), "admin-password"))
	return strings.TrimSpace(string(raw)), err
}

// Join starts m with a join token, and waits until it is ready and, unless it is an observer, votes.
func (c *Cluster) Join(ctx context.Context, m *Member) error {
	if err := c.Invite(ctx, m); err != nil {
		return err
	}
	if err := m.Start(); err != nil {
		return err
	}
	if err := m.AwaitReady(ctx); err != nil || slices.Contains(m.Args, "--observer") {
		return err
	}
	return c.AwaitVoter(ctx, m)
}

// Invite gives m a join token and the flags to use it.
func (c *Cluster) Invite(ctx context.Context, m *Member) error {
	token, err := c.CLI(ctx, c.Members[0], "system", "ha", "join-token")
	if err != nil {
		return err
	}
	return c.InviteWith(m, token)
}

// InviteWith gives m an existing join token.
func (c *Cluster) InviteWith(m *Member, token string) error {
	file := filepath.Join(m.Dir, "join-token")
	if err := os.WriteFile(file, []byte(token), 0o600); err != nil {
		return err
	}
	m.Args = append(m.Args, "--join", c.Members[0].Endpoint(), "--join-token-file", file)
	return m.chown(file)
}

// AwaitVoter waits until m is a voter.
func (c *Cluster) AwaitVoter(ctx context.Context, m *Member) error {
	return Until(ctx, m.Name+" to vote", func() (bool, error) {
		peers, err := c.Peers(ctx, c.Members[0])
		return voter(peers, m.Name), err
	})
}

func voter(peers []model.Peer, name string) bool {
	for _, p := range peers {
		if p.Name == name {
			return p.Voter
		}
	}
	return false
}

// Stop kills all processes of all members, including watchers.
func (c *Cluster) Stop(ctx context.Context) error {
	var errs []error
	for _, m := range c.Members {
		errs = append(errs, m.Kill(ctx))
	}
	return errors.Join(errs...)
}

// Close stops c and releases its members' reserved ports.
func (c *Cluster) Close(ctx context.Context) error {
	errs := []error{c.Stop(ctx)}
	for _, m := range c.Members {
		for _, port := range m.ports {
			errs = append(errs, port.Close())
		}
	}
	return errors.Join(errs...)
}

// Do sends one request to m over a connection of its own.
func (c *Cluster) Do(ctx context.Context, m *Member, r Request) (Answer, error) {
	conn, err := Dial(ctx, m.API, c.CA)
	if err != nil {
		return Answer{}, fmt.Errorf("connect to %s: %w", m.Name, err)
	}
	defer conn.Close()
	r.Auth = c.Auth
	a, err := conn.Do(ctx, r)
	if err != nil {
		return a, fmt.Errorf("%s %s on %s: %w", r.Method, r.Path, m.Name, err)
	}
	return a, nil
}

// Get reads JSON from m.
func (c *Cluster) Get(ctx context.Context, m *Member, path string, into any) error {
	a, err := c.Do(ctx, m, Request{Method: "GET", Path: path})
	if err != nil {
		return err
	}
	if a.Status != http.StatusOK {
		return fmt.Errorf("GET %s on %s: %w", path, m.Name, a.Problem())
	}
	return json.Unmarshal(a.Body, into)
}

// CreateProfile creates an empty profile through m.
func (c *Cluster) CreateProfile(ctx context.Context, m *Member, name string) error {
	a, err := c.Do(ctx, m, Text("POST", "/api/v3/profiles", "", `{"Name":"`+name+`"}`))
	if err == nil && a.Status != http.StatusCreated {
		err = fmt.Errorf("create profile %s: %w", name, a.Problem())
	}
	return err
}

// Peers returns m's view of the cluster's members.
func (c *Cluster) Peers(ctx context.Context, m *Member) (peers []model.Peer, err error) {
	err = c.Get(ctx, m, "/api/v3/system/consensus/peers", &peers)
	return peers, err
}

// Leader returns the leader according to m.
func (c *Cluster) Leader(ctx context.Context, m *Member) (*Member, error) {
	peers, err := c.Peers(ctx, m)
	if err != nil {
		return nil, err
	}
	for _, p := range peers {
		if p.Leader {
			return c.Named(p.Name), nil
		}
	}
	return nil, errors.New("there is no leader")
}

// transferTimeout is how long Transfer waits before it asks again. On a busy machine another member may be
// elected right after the transfer.
const transferTimeout = 20 * time.Second

// Transfer transfers leadership to m, and waits until every member reports m as leader.
func (c *Cluster) Transfer(ctx context.Context, m *Member) error {
	requestedAt, err := time.Now(), c.HandOver(ctx, m)
	if err != nil {
		return err
	}
	return Until(ctx, m.Name+" to lead", func() (bool, error) {
		for _, one := range c.Members {
			leader, err := c.Leader(ctx, one)
			if err == nil && leader != m && time.Since(requestedAt) > transferTimeout {
				requestedAt, err = time.Now(), c.HandOver(ctx, m)
			}
			if err != nil || leader != m {
				return false, err
			}
		}
		return true, nil
	})
}

// HandOver requests one leadership transfer, and returns when the target is elected.
func (c *Cluster) HandOver(ctx context.Context, to *Member) error {
	a, err := c.Do(ctx, c.Members[0], Text("POST", "/api/v3/system/consensus/transfer", "", `{"to":"`+to.Name+`"}`))
	if err == nil && a.Status != http.StatusAccepted {
		err = fmt.Errorf("hand leadership to %s: %w", to.Name, a.Problem())
	}
	return err
}

// Named returns the member of that name, or nil.
func (c *Cluster) Named(name string) *Member {
	for _, m := range c.Members {
		if m.Name == name {
			return m
		}
	}
	return nil
}

// Followers returns all members but the leader.
func (c *Cluster) Followers(ctx context.Context) ([]*Member, error) {
	var leader *Member
	err := Until(ctx, "a leader", func() (_ bool, err error) { // a busy machine can cause an election at any time
		leader, err = c.Leader(ctx, c.Members[0])
		return err == nil, err
	})
	if err != nil {
		return nil, err
	}
	return lists.Without(c.Members, func(m *Member) bool { return m == leader }), nil
}

// CLI runs theseus against m and returns its stdout.
func (c *Cluster) CLI(ctx context.Context, m *Member, args ...string) (string, error) {
	return Output(ctx, "", c.Environment(m), c.cli, args...)
}

// UseCLI makes CLI run the program in the directory bin from now on.
func (c *Cluster) UseCLI(bin string) { c.cli = filepath.Join(bin, "theseus") }

// Environment returns the CLI's environment variables for talking to m as admin.
func (c *Cluster) Environment(m *Member) []string {
	return []string{"PATH=" + os.Getenv("PATH"), "HOME=" + m.Dir,
		"THESEUS_ENDPOINT=" + m.Endpoint(), "THESEUS_TOKEN=" + c.Token, "THESEUS_CA_CERT=" + c.CAFile}
}
