package setup

import (
	"context"
	"net/http"
	"os"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/internal/hosttoken"
	"github.com/theseusd/theseus/model"
)

// LocalMember returns a context for the member that a configuration file describes, with a token that
// may do only a few things; see package hosttoken.
// It is empty unless this user can read that member's data directory.
func LocalMember(configFile string) cli.Login {
	c, err := ReadConfig(configFile)
	if err != nil {
		return cli.Login{}
	}
	ca, caErr := os.ReadFile(c.Data("tls/ca.pem"))
	token, err := hosttoken.Of(c.dataDir)
	if caErr != nil || err != nil {
		return cli.Login{}
	}
	return cli.Login{Endpoints: []string{c.Endpoint()}, CA: string(ca), Token: token}
}

func localClient(c *Config) (*client.Client, error) {
	local := LocalMember(c.path)
	return client.New(client.Config{Endpoint: c.Endpoint(), CA: []byte(local.CA), Token: local.Token})
}

// Label sets labels on this host, if there are any. warn gets the guards that the host loses with its old labels.
func Label(ctx context.Context, c *Config, labels model.Labels, warn func(string)) error {
	if len(labels) == 0 {
		return nil
	}
	api, err := localClient(c)
	if err != nil {
		return err
	}
	defer api.Close()
	_, err = api.WithWarnings(warn).Write(ctx, http.MethodPost, "system/labels", labels, nil)
	return err
}
