package setup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/model"
)

// LoginFlow is one run of the command.
type LoginFlow struct {
	*cli.App
	Endpoint string
	name     string // name for the context, if given
	print    string // required CA fingerprint, if given
	user     string
	TTL      time.Duration
	Book     cli.Contexts // the contexts file, as read before the first prompt
	members  int          // number of members in the cluster
	replace  bool         // may replace another cluster's context of this name
}

// LoginCommand returns `theseus login`.
func LoginCommand(a *cli.App) *cobra.Command {
	c := cli.Leaf("login [URL]", "Log in to a cluster and save the login as a context", 0, 1, nil)
	c.Long = c.Short + `.

URL is the address of any member. The context stores the addresses of all members, so that it
works when one is down, the cluster's CA and a token, but not the password. --context names it.

At the first login you are asked whether the CA is the right one. Compare its fingerprint with
that of tls/ca.pem in the data directory of a member. Without a terminal give --ca-fingerprint, or
--ca-cert. The password comes from THESEUS_KEY, a prompt, or the first line of stdin.`
	l := LoginFlow{App: a}
	c.Flags().StringVar(&l.print, "ca-fingerprint", "", "SHA-256 of the cluster's CA certificate, in hexadecimal")
	c.Flags().StringVar(&l.user, "user", "", "user name (default: the user in THESEUS_KEY, else the last user, else admin)")
	cli.DurationVar(c.Flags(), &l.TTL, "ttl", 8*time.Hour, "how long the login lasts, 30 days at most")
	c.RunE = func(c *cobra.Command, args []string) (err error) {
		if err := cli.Without(c, "with theseus login, which saves the CA to trust", "insecure", "via"); err != nil {
			return err
		}
		if l.print != "" {
			if err := cli.Without(c, "with --ca-fingerprint, which identifies the CA to trust", "ca-cert"); err != nil {
				return err
			}
			if l.print, err = fingerprint(l.print); err != nil {
				return cli.Usage(c, err)
			}
		}
		if l.TTL < time.Second {
			return cli.Usage(c, fmt.Errorf("ttl %s: expected at least 1s", l.TTL))
		}
		endpoints, name, err := a.Target(args...)
		if err != nil {
			return err
		}
		l.Endpoint, l.name = strings.TrimRight(reachable(c.Context(), endpoints), "/"), name
		if l.Book, err = cli.ReadContexts(cli.ContextsPath(a.Env)); err != nil {
			return err
		}
		return l.run(c)
	}
	return c
}

// reachable returns the first endpoint that responds. If none does, it returns the first endpoint, so that the
// login reports that endpoint's error.
func reachable(ctx context.Context, endpoints []string) string {
	for _, e := range endpoints {
		down := new(client.Unreachable)
		if len(endpoints) == 1 {
			break
		}
		if _, err := client.ShownCA(ctx, e); !errors.As(err, &down) {
			return e
		}
	}
	return endpoints[0]
}

func (l *LoginFlow) run(c *cobra.Command) error {
	ca, err := l.authority(c)
	if err != nil {
		return err
	}
	user, passwords, err := l.credentials(c.Context())
	if err != nil {
		return err
	}
	for _, password := range passwords {
		err = l.RunWith(c, ca, user, password)
		if refused, is := errors.AsType[*model.Error](err); !is || refused.Code != http.StatusUnauthorized {
			break
		}
	}
	return err
}

// RunWith logs in with a known CA and password, and saves the context.
func (l *LoginFlow) RunWith(c *cobra.Command, ca []byte, user, password string) error {
	api, err := client.New(client.Config{Endpoint: l.Endpoint, User: user, Password: password, CA: ca})
	if err != nil {
		return cli.Usage(c, err)
	}
	defer api.Close()
	made, err := l.addClusterInfo(c.Context(), api, cli.Login{Name: l.contextName(), Endpoints: []string{l.Endpoint}, CA: string(ca), User: user})
	if err != nil {
		return err
	}
	if err := l.askToReplace(c, made); err != nil {
		return err
	}
	return l.remember(c.Context(), api, made)
}

// credentials returns the login from the environment, or prompts for it.
func (l *LoginFlow) credentials(ctx context.Context) (user string, passwords []string, err error) {
	if key := cmp.Or(l.Env("THESEUS_KEY"), l.Env("RS_KEY")); key != "" {
		name, password, _ := strings.Cut(key, ":")
		if l.user == "" || l.user == name {
			return name, []string{password}, nil
		}
	}
	if user = l.user; user == "" {
		user = "admin"
		if known, err := l.Book.Named(l.contextName()); err == nil && known.User != "" {
			user = known.User
		}
		if l.InTerminal {
			if user, err = l.Ask(ctx, "User", user); err != nil {
				return "", nil, err
			}
		}
	}
	passwords, err = l.ExistingSecret(ctx, "Password of "+user)
	return user, passwords, err
}

// addClusterInfo adds the cluster's ID, endpoints and CAs to the context.
func (l *LoginFlow) addClusterInfo(ctx context.Context, api *client.Client, made cli.Login) (cli.Login, error) {
	var info model.Info
	if _, err := api.Read(ctx, "info", nil, &info); err != nil {
		return made, err
	}
	made.Cluster = info.HaID
	var peers []model.Peer
	if _, err := api.Read(ctx, "system/consensus/peers", nil, &peers); err != nil {
		return made, err
	}
	made.Meet(peers)
	l.members = len(peers)
	if made.CA == "" {
		return made, nil
	}
	var all []model.CA // there are two CAs during a rotation
	if _, err := api.Read(ctx, "system/consensus/ca", nil, &all); err != nil {
		return made, err
	}
	for _, one := range all {
		if !strings.Contains(made.CA, strings.TrimSpace(one.Certificate)) {
			made.CA = strings.TrimSpace(made.CA) + "\n" + one.Certificate
		}
	}
	return made, nil
}

// askToReplace asks before replacing another cluster's context of the same name.
func (l *LoginFlow) askToReplace(c *cobra.Command, made cli.Login) error {
	taken := confirmReplace(&l.Book, made)
	if taken == nil || !l.InTerminal {
		return taken
	}
	l.Tell(nil, "%v", taken)
	yes, err := l.AskYes(c.Context(), fmt.Sprintf("Replace the context, so that %s refers to %s from now on?", made.Name, l.Endpoint))
	l.replace = yes
	if err != nil || !yes {
		return cmp.Or(err, errKept)
	}
	return nil
}

// confirmReplace fails if the name belongs to another cluster's context.
func confirmReplace(b *cli.Contexts, made cli.Login) error {
	known, err := b.Named(made.Name)
	if err != nil || known.Same(made) {
		return nil
	}
	return model.Problemf(model.Refused, "context %s refers to another cluster, %s: name this one with --context, or run `theseus context delete %s` first",
		made.Name, strings.Join(known.Endpoints, " "), made.Name)
}

// remember obtains and saves a token, after checking that the file is writable.
func (l *LoginFlow) remember(ctx context.Context, api *client.Client, made cli.Login) error {
	path := cli.ContextsPath(l.Env)
	if err := cli.ChangeContexts(path, func(*cli.Contexts) error { return nil }); err != nil {
		return err
	}
	made.Expires = time.Now().Add(l.TTL).UTC().Format(time.RFC3339)
	var token struct{ Token string }
	if _, err := api.Read(ctx, client.Path("users", made.User, "token"), url.Values{"ttl": {strconv.Itoa(int(l.TTL / time.Second))}}, &token); err != nil {
		return explainTokenError(err)
	}
	made.Token = token.Token
	err := cli.ChangeContexts(path, func(b *cli.Contexts) error {
		if taken := confirmReplace(b, made); taken != nil && !l.replace {
			return taken
		}
		b.Put(made)
		return nil
	})
	if err != nil {
		return errors.Join(err, revoke(context.WithoutCancel(ctx), made))
	}
	l.Tell(nil, "logged in to %s as %s until %s; the cluster has %s", made.Name, made.User, made.Expires, model.Counted(l.members, "member"))
	if unused := l.Unused(made); unused != "" {
		l.Tell(nil, "%s is the current context, but %s", made.Name, unused)
	}
	return nil
}

// explainTokenError adds a remedy to the error for a token that the cluster could not record.
func explainTokenError(err error) error {
	if cli.Answered(model.Unavailable, http.StatusServiceUnavailable)(err) {
		return &leaderlessError{err}
	}
	return err
}

// leaderlessError reports that no token was issued because there is no leader.
type leaderlessError struct{ error }

func (e *leaderlessError) Unwrap() error { return e.error }

// Advice suggests a login that needs no leader.
func (e *leaderlessError) Advice() string {
	return "a login needs a leader; until there is one, give each command the password: `THESEUS_KEY=user:password theseus ...`"
}

// contextName returns the context's name: the given one, the previous one, or the host.
func (l *LoginFlow) contextName() string {
	if known := l.Book.Of(l.Endpoint); l.name == "" && known != nil {
		return known.Name
	}
	host := l.Endpoint
	if u, err := url.Parse(l.Endpoint); err == nil {
		host = u.Hostname()
	}
	return cmp.Or(l.name, host)
}

// errUntrusted is returned when an operator does not trust the CA.
var errUntrusted = errors.New("the CA of the cluster is not trusted: nothing was sent")

// errKept is returned when an operator keeps a context.
var errKept = errors.New("not logged in: give this cluster another name with --context")
