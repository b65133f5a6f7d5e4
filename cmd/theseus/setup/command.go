package setup

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/pem"
	"errors"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/internal/text/lazyregexp"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/staging"
)

// signingKey is the file that setup creates on the first host if no key is trusted yet.
const signingKey = "packages.key"

// Command returns `theseus setup`.
func Command(a *cli.App) *cobra.Command {
	var s Settings
	var join Join
	var labelTexts []string
	var selfUpgrade bool
	c := cli.Leaf("setup", "Make this host a member: of a new cluster, or of the one named by --join", 0, 0, func(c *cobra.Command, _ []string) error {
		if err := checkJoin(&join); err != nil {
			return cli.Usage(c, err)
		}
		labels, err := cli.ParseLabels(labelTexts)
		if err != nil {
			return cli.Usage(c, err)
		}
		trust, err := staging.LoadTrust(s.TrustedKeys, false)
		if err != nil {
			return err
		}
		s.TrustedKeys = trust.Keys()
		adjusts := onlyAdjusts(c.Flags()) && Running(c.Context())
		config, err := setUpHost(c.Context(), a, s, join, selfUpgrade)
		if err != nil {
			return err
		}
		if selfUpgrade {
			if err := allowSelfUpgrade(c.Context(), a, config); err != nil {
				return fmt.Errorf("this host is a member, but --self-upgrade has failed: %w", err)
			}
		}
		warn := func(warning string) { a.Tell(nil, "warning: %s", warning) }
		if err := Label(c.Context(), config, labels, warn); err != nil {
			a.Tell(nil, "this host is a member, but its labels were not set: repeat this command, or use `theseus host label`")
			return err
		}
		if join.URL != "" || join.Role != "" {
			if role, err := DescribeRole(c.Context(), config, join); model.KindOf(err) == model.Conflict {
				return err
			} else if err != nil {
				a.Tell(nil, "could not read whether this host votes: %v", err)
			} else if role != "" {
				a.Tell(nil, "%s", role)
			}
		}
		if join.URL != "" {
			return a.Tell(nil, "this host is a member of the cluster at %s. As root, `theseus status` shows it; to change anything, run `theseus login %s` first", join.URL, config.Endpoint())
		}
		if adjusts {
			return a.Tell(nil, "this host is a member. To add others, run `theseus setup` without flags on the first host")
		}
		return invite(c, a, config, selfUpgrade)
	})
	c.Long = c.Short + `.

Run it as root on each host. It adds its flags to /etc/theseus/config.yaml, installs the systemd
units if the deb or rpm has not, and starts and enables theseusd. It replaces no file or setting,
and can be repeated.

On the first host it logs you in, and prints the command for the other hosts. If no key is trusted
yet, it creates the signing key ` + signingKey + ` in the current directory. On a running member,
--label, --role and --self-upgrade by themselves log nobody in, and print no such command.

With --self-upgrade, an upgrade of Theseus also replaces this host's root helper, CLI and units.
The trusted keys are then worth root here. It does not allow patches or reboots.`
	f := c.Flags()
	f.StringVar(&s.Name, "name", "", "name of this member (default: the host name)")
	f.StringVar(&s.Advertise, "advertise", "", "host name or address at which other hosts reach this member (default: the address of the default route)")
	f.StringVar(&s.Listen, "listen", "", "address of the API (default :8092)")
	f.StringArrayVar(&s.TrustedKeys, "trusted-key", nil, "public key, or file with one, that may sign packages (repeatable)")
	f.StringSliceVar(&labelTexts, "label", nil, "label of this host as `NAME=VALUE`, such as env=staging (repeatable)")
	f.StringVar(&join.URL, "join", "", "URL of a member of the cluster to join")
	f.StringVar(&join.Token, "join-token", "", "token from the first host's setup, or from 'theseus system ha join-token'")
	f.StringVar(&join.Role, "role", "", fmt.Sprintf("join as a voter or as an observer (default: a voter until the cluster has %d)", RecommendedVoters))
	f.BoolVar(&selfUpgrade, "self-upgrade", false, "let a signed package replace the root helper, CLI and units; its key is then worth root")
	return cli.Offline(c)
}

// onlyAdjusts reports whether the flags ask for a change of this host, and have none of the settings that a cluster is created with.
func onlyAdjusts(f *pflag.FlagSet) bool {
	adjusts := slices.ContainsFunc([]string{"self-upgrade", "label", "role"}, f.Changed)
	creates := slices.ContainsFunc([]string{"name", "advertise", "listen", "trusted-key"}, f.Changed)
	return adjusts && !creates
}

// tokenForm matches the CA's fingerprint and a secret that needs no quoting for a shell or for systemd.
var tokenForm = lazyregexp.New(`^[0-9a-f]{64}\.[A-Za-z0-9_.:/+=@-]+$`)

func checkJoin(join *Join) error {
	join.URL, join.Token = strings.TrimSpace(join.URL), strings.TrimSpace(join.Token)
	switch {
	case (join.URL == "") != (join.Token == ""):
		return errors.New("--join and --join-token go together: paste the whole command that setup printed on the first host")
	case join.Role != "" && join.Role != Voter && join.Role != Observer:
		return fmt.Errorf("--role %q: expected voter or observer", join.Role)
	case join.Role == Observer && join.URL == "":
		return errors.New("--role observer needs --join: the first member of a cluster votes")
	case join.Token != "" && !tokenForm.MatchString(join.Token):
		return errors.New("--join-token is not a token: get one with `theseus system ha join-token`")
	}
	return nil
}

// setUpHost runs all checks, and then starts the member.
func setUpHost(ctx context.Context, a *cli.App, s Settings, join Join, selfUpgrade bool) (*Config, error) {
	if err := CheckHost(); err != nil {
		return nil, err
	}
	daemon, err := Daemon()
	if err != nil {
		return nil, err
	}
	config, err := ReadConfig(ConfigFile)
	if err == nil {
		err = config.Add(s)
	}
	if err == nil {
		err = checkRunning(ctx, config, join)
	}
	if err == nil && selfUpgrade {
		err = checkSelfUpgrade(ctx, config)
	}
	if err == nil {
		err = config.Check(ctx, daemon)
	}
	if err == nil && len(config.TrustedKeys) == 0 && !Running(ctx) {
		err = trustNewKey(a, config, join)
	}
	if err == nil {
		err = config.Save()
	}
	if err == nil {
		err = Install(ctx, daemon)
	}
	if err != nil {
		return nil, err
	}
	if warning := fapolicydWarning(ctx, config); warning != "" {
		a.Tell(nil, "warning: %s", warning)
	}
	return config, Start(ctx, config, join, func(failure string) { a.Tell(nil, "the join waits, and tries again: %s", failure) })
}

// checkRunning returns an error if the changes would require restarting a running member, or if the cluster
// does not respond.
func checkRunning(ctx context.Context, config *Config, join Join) error {
	running := Running(ctx)
	if running && config.Changed() {
		return model.Problemf(model.Conflict, "theseusd is already running, and setup does not restart it: edit %s, and run `systemctl restart theseusd`", ConfigFile)
	}
	if join.URL == "" {
		return nil
	}
	if !running {
		_, err := client.ShownCA(ctx, join.URL)
		if errors.As(err, new(*client.Unreachable)) {
			return explainUnreachable(join.URL, err)
		}
		return nil // ignore certificate errors: the daemon checks the certificate against the token
	}
	own, err := os.ReadFile(config.Data("tls/ca.pem"))
	if err != nil {
		return err
	}
	for ca, rest := pem.Decode(own); ca != nil; ca, rest = pem.Decode(rest) {
		if strings.HasPrefix(join.Token, fmt.Sprintf("%x.", sha256.Sum256(ca.Bytes))) {
			return nil
		}
	}
	return model.Problemf(model.Conflict, "this host is a member of a different cluster than the token's: if this host is the only member of its current cluster, run `systemctl stop theseusd` and then this command again; the member's current data is then set aside")
}

// trustNewKey creates a signing key in the current directory, and adds it to the configuration.
func trustNewKey(a *cli.App, config *Config, join Join) error {
	if join.URL != "" {
		return model.Problemf(model.Refused, "this member would trust no package: add --trusted-key with the key that the cluster's members trust")
	}
	if _, err := os.Lstat(signingKey + ".pub"); err == nil { // do not trust an existing file: anyone could have created it
		return model.Problemf(model.Conflict, "%s.pub exists: to trust it add --trusted-key %[1]s.pub, or run setup in another directory", signingKey)
	}
	if err := staging.Keygen(signingKey, ""); err != nil {
		return err
	}
	a.Tell(nil, "created the signing key %s. It can run any program on every member, so move it to where you build packages", signingKey)
	trust, err := staging.LoadTrust([]string{signingKey + ".pub"}, false)
	if err != nil {
		return err
	}
	return config.Add(Settings{TrustedKeys: trust.Keys()})
}

// invite logs in with the first member's password, and prints the command for other hosts.
func invite(c *cobra.Command, a *cli.App, config *Config, selfUpgrade bool) error {
	const byHand = "this host is a member. To add others, run `theseus login` and `theseus system ha join-token`, and on each of them `theseus setup --join URL --join-token TOKEN --trusted-key KEY`"
	raw, err := os.ReadFile(config.Data("admin-password"))
	if errors.Is(err, os.ErrNotExist) {
		return a.Tell(nil, byHand)
	}
	ca, caErr := os.ReadFile(config.Data("tls/ca.pem"))
	book, bookErr := cli.ReadContexts(cli.ContextsPath(a.Env))
	if err := cmp.Or(err, caErr, bookErr); err != nil {
		return err
	}
	password := strings.TrimSpace(string(raw))
	login := LoginFlow{App: a, Endpoint: config.Endpoint(), TTL: 8 * time.Hour, Book: book}
	if err := login.RunWith(c, ca, "admin", password); cli.Answered(model.Unauthorized, http.StatusUnauthorized)(err) {
		return a.Tell(nil, byHand) // the initial password has been changed, so the user must log in by hand
	} else if err != nil {
		return fmt.Errorf("this host is a member, but the login failed: %w", err)
	}
	api, err := client.New(client.Config{Endpoint: config.Endpoint(), CA: ca, User: "admin", Password: password})
	if err != nil {
		return err
	}
	defer api.Close()
	var peers []model.Peer
	if _, err := api.Read(c.Context(), "system/consensus/peers", nil, &peers); err != nil {
		return err
	}
	var made struct{ Token string }
	if _, err := api.Write(c.Context(), "POST", "system/consensus/tokens", struct{}{}, &made); err != nil {
		return err
	}
	leader := peers[max(0, slices.IndexFunc(peers, func(p model.Peer) bool { return p.Leader }))]
	line := fmt.Sprintf("theseus setup --join '%s' --join-token %s", leader.ApiUrl, made.Token)
	for _, key := range config.TrustedKeys {
		line += " --trusted-key " + key
	}
	if selfUpgrade {
		line += " --self-upgrade"
	}
	a.Tell(nil, "the dashboard is at %s; the password of admin is in %s", leader.ApiUrl, config.Data("admin-password"))
	a.Tell(nil, "run this as root on each other host, within an hour. The command contains a secret:")
	_, err = fmt.Fprintln(a.Stdout, line)
	return err
}
