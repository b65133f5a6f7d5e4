package setup

import (
	"os"

	"github.com/theseusd/theseus/cmd/theseus/contexts"
	"github.com/theseusd/theseus/internal/hosttoken"
)

// LocalMember returns a context for the member that a configuration file describes, with a token that
// may only read the status. It is empty unless this user can read that member's data directory.
func LocalMember(configFile string) contexts.Context {
	c, err := ReadConfig(configFile)
	if err != nil {
		return contexts.Context{}
	}
	ca, caErr := os.ReadFile(c.Data("tls/ca.pem"))
	token, err := hosttoken.Of(c.dataDir)
	if caErr != nil || err != nil {
		return contexts.Context{}
	}
	return contexts.Context{Endpoints: []string{c.Endpoint()}, CA: string(ca), Token: token}
}
