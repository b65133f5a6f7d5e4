package cli

import (
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"github.com/spf13/cobra"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/internal/hosttoken"
	"github.com/theseusd/theseus/internal/text/textfile"
	"github.com/theseusd/theseus/model"
)

const environmentHelp = `Environment (Digital Rebar's RS_... variables are used as fallbacks):
  THESEUS_ENDPOINT  URL of any member (default ` + defaultEndpoint + `); separate several
                    with spaces or commas, and the next is used if one does not respond
  THESEUS_KEY       user:password
  THESEUS_TOKEN     a token, instead of the key
  THESEUS_CA_CERT   file with the CA certificate of the cluster
  THESEUS_CONTEXT   the context ('theseus login') to use instead of the current one;
                    THESEUS_ENDPOINT also overrides the current context
  THESEUS_CATALOG   directory or URL of the catalog, for catalog:NAME and 'catalog item'
  THESEUS_TRUSTED_KEY, THESEUS_ALLOW_UNSIGNED
                    which signatures to accept, like --trusted-key and --allow-unsigned
Every other flag has a variable too, shown in its help: THESEUS_ON_FAILURE sets
--on-failure. A flag overrides its variable. Separate list items with commas.
`

const defaultEndpoint = "https://127.0.0.1:8092"

// dial returns a client, connected to the named member if there is one.
func (a *App) dial(ctx context.Context) (*client.Client, error) {
	api, err := a.connect()
	if err == nil && a.flags.via != "" {
		api, err = api.Via(ctx, a.flags.via)
	}
	if err != nil || a.asHost { // the host's token may not read the features
		return api, err
	}
	if err := refuseOldServer(ctx, api); err != nil {
		api.Close()
		return nil, err
	}
	return api, nil
}

// connect returns a client configured from the flags and environment.
func (a *App) connect() (*client.Client, error) {
	conf := client.Config{Insecure: a.flags.insecure, Patience: a.Patience}
	in, err := a.Context()
	if err != nil {
		return nil, err
	}
	if a.Local != nil && in.Name == "" && a.flags.endpoint == "" && a.flags.ca == "" && !a.flags.insecure {
		in = a.Local()
	}
	if len(in.Endpoints) > 0 && a.flags.context == "" {
		if err := a.refuseEmpty("use the current cluster", "THESEUS_CONTEXT"); err != nil {
			return nil, err
		}
	}
	all := in.Endpoints
	if len(all) == 0 {
		all = splitEndpoints(a.endpoint())
	}
	if len(all) > 0 {
		conf.Endpoint, conf.Others = all[0], all[1:]
	}
	if err := a.login(&conf); err != nil {
		return nil, err
	}
	if conf.Token == "" && conf.User == "" && in.Token != "" {
		if err := a.refuseEmpty("use the saved login, or root's", loginVariables()...); err != nil {
			return nil, err
		}
		conf.Token = in.Token
	}
	a.asHost = strings.HasPrefix(conf.Token, hosttoken.Prefix)
	a.lacksLogin = len(in.Endpoints) == 0 && a.flags.endpoint+a.flags.ca+conf.Token+conf.User == ""
	if conf.CA, err = a.CACert(); err != nil {
		return nil, err
	}
	if conf.CA == nil {
		conf.CA = []byte(in.CA)
	}
	api, err := client.New(conf)
	if err != nil {
		return nil, a.badSetting(endpointSetting, err, a.endpoint(), endpointVariables()...)
	}
	return api, nil
}

// WithLocal is like With for the member on this host, with the token that root derives from its key.
func (a *App) WithLocal(c *cobra.Command, do func(*client.Client) error) error {
	if a.flags.endpoint != "" || a.flags.via != "" {
		return Usage(c, errors.New("--local asks the member on this host: name no other endpoint or member"))
	}
	var in Login
	if a.Local != nil {
		in = a.Local()
	}
	if len(in.Endpoints) == 0 {
		return model.Problemf(model.Unauthorized,
			"this user cannot read the data of a member on this host: run the command with sudo on a voter")
	}
	api, err := client.New(client.Config{Endpoint: in.Endpoints[0], CA: []byte(in.CA), Token: in.Token, Patience: a.Patience})
	if err != nil {
		return err
	}
	defer api.Close()
	return do(api)
}

// noLoginError explains the TLS error of a user who can read neither a login nor the CA of this host's member.
type noLoginError struct{ error }

func (e *noLoginError) Unwrap() error { return e.error }

func (e *noLoginError) Error() string {
	return "this user has no login for the member on this host: run the command with sudo"
}

func (e *noLoginError) Advice() string { return "or log in once with `theseus login`" }

// CACert returns the PEM CA certificate from the flags or environment, or nil.
func (a *App) CACert() ([]byte, error) {
	file := a.flags.ca
	if file == "" {
		return nil, nil
	}
	pem, err := textfile.ReadArmored(file)
	if err == nil && !x509.NewCertPool().AppendCertsFromPEM(pem) {
		err = fmt.Errorf("no PEM certificate in %s", file)
	}
	if err != nil {
		return nil, a.badSetting(caSetting, fmt.Errorf("read the CA certificate: %w", err), file, "THESEUS_CA_CERT")
	}
	return pem, nil
}

// setting identifies a connection setting that the user can be prompted for.
type setting int

const (
	endpointSetting setting = iota
	caSetting
)

// settingError reports an unusable setting.
type settingError struct {
	which setting
	error
}

func (e *settingError) Unwrap() error { return e.error }

// badSetting returns the usage error for a setting.
func (a *App) badSetting(which setting, err error, value string, variables ...string) error {
	return &usageError{"theseus", &settingError{which, a.From(err, value, variables...)}}
}

// From adds to err the name of the variable that value came from.
func (a *App) From(err error, value string, variables ...string) error {
	i := slices.IndexFunc(variables, func(name string) bool { return a.Env(name) == value })
	if i < 0 {
		return err
	}
	from := "; the value comes from " + variables[i]
	var problem *model.Problem
	if errors.As(err, &problem) && len(problem.Messages) > 0 { // only a Problem's messages are printed, so extend the last one
		named := *problem
		named.Messages = slices.Clone(problem.Messages)
		named.Messages[len(named.Messages)-1] += from
		return &named
	}
	return fmt.Errorf("%w%s", err, from)
}

// splitEndpoints splits a list of endpoints.
func splitEndpoints(endpoint string) []string {
	return strings.FieldsFunc(endpoint, func(r rune) bool { return r == ',' || unicode.IsSpace(r) })
}

func (a *App) endpoint() string { return cmp.Or(a.flags.endpoint, defaultEndpoint) }

// login selects the credentials. It prefers those entered at a prompt, then Theseus's variables over Digital
// Rebar's, and a token over a key.
func (a *App) login(conf *client.Config) error {
	if a.typed != "" {
		conf.User, conf.Password, _ = strings.Cut(a.typed, ":")
		return nil
	}
	for _, prefix := range []string{"THESEUS_", "RS_"} {
		conf.Token = strings.TrimSpace(string(textfile.Normalize([]byte(a.Env(prefix + "TOKEN")))))
		if strings.ContainsFunc(conf.Token, unicode.IsSpace) {
			return &usageError{"theseus", fmt.Errorf("%sTOKEN has several words or lines: set it to the token alone", prefix)}
		}
		if conf.Token != "" {
			return nil
		}
		key := a.Env(prefix + "KEY")
		if key == "" {
			continue
		}
		user, password, split := strings.Cut(key, ":")
		if !split || user == "" {
			return &usageError{"theseus", fmt.Errorf("%sKEY: expected user:password", prefix)}
		}
		conf.User, conf.Password = user, password
		return nil
	}
	return nil
}
