package setup

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"github.com/spf13/cobra"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/model"
)

// LogoutCommand returns `theseus logout`.
func LogoutCommand(a *cli.App) *cobra.Command {
	c := cli.Leaf("logout", "Log out of a cluster and revoke the token", 0, 0, nil)
	c.Long = c.Short + `.

The cluster is the current one, or that of --context. Its members and its CA are remembered for
the next login. ` + "`theseus context delete`" + ` forgets them.`
	c.RunE = func(c *cobra.Command, _ []string) error {
		if err := cli.Without(c, "with theseus logout, which acts on a saved context", "endpoint", "insecure", "ca-cert", "via"); err != nil {
			return err
		}
		in, err := a.Context()
		if err != nil {
			return err
		}
		if in.Name == "" {
			return cli.Usage(c, errors.New("there is no current context, or an endpoint in the environment overrides it: pass --context"))
		}
		if in.Token == "" {
			return a.Tell(nil, "not logged in to %s", in.Name)
		}
		if err := revoke(c.Context(), in); err != nil {
			return err
		}
		err = cli.ChangeContexts(cli.ContextsPath(a.Env), func(b *cli.Contexts) error {
			if known, err := b.Named(in.Name); err == nil && known.Token == in.Token {
				known.Token, known.Expires = "", ""
			}
			return nil
		})
		return a.Tell(err, "logged out of %s", in.Name)
	}
	return c
}

// revoke revokes a context's token. A token that is already invalid is not an error.
func revoke(ctx context.Context, in cli.Login) error {
	api, err := client.New(client.Config{Endpoint: in.Endpoints[0], Others: in.Endpoints[1:], Token: in.Token, CA: []byte(in.CA)})
	if err != nil {
		return err
	}
	defer api.Close()
	_, err = api.Write(ctx, http.MethodDelete, client.Path("users", in.User, "tokens", "current"), nil, nil)
	if refused, ok := errors.AsType[*model.Error](err); ok && refused.Code == http.StatusUnauthorized {
		return nil
	}
	if err != nil {
		return fmt.Errorf("revoke the token of %s, which is valid until %s: %w", in.User, in.Expires, err)
	}
	return nil
}
