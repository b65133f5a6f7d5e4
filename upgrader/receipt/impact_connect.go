package receipt

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"net/http"

	"github.com/theseusd/theseus/model"
)

// Connector returns a ImpactConfig.Connect that verifies other members' APIs with the TLS configuration from
// tlsConfig.
func Connector(tlsConfig func() (*tls.Config, error)) func(context.Context, model.Member) error {
	dial := func(ctx context.Context, network, address string) (net.Conn, error) {
		c, err := tlsConfig()
		if err != nil {
			return nil, err
		}
		return (&tls.Dialer{Config: c}).DialContext(ctx, network, address)
	}
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true, DialTLSContext: dial}}
	return func(ctx context.Context, m model.Member) error {
		r, err := http.NewRequestWithContext(ctx, http.MethodGet, m.API+"/livez", nil)
		if err != nil {
			return fmt.Errorf("query the API of %s: %w", m.Name, err)
		}
		resp, err := client.Do(r)
		if err != nil {
			return fmt.Errorf("query the API of %s: %w", m.Name, err)
		}
		resp.Body.Close()
		if resp.StatusCode != http.StatusOK {
			return fmt.Errorf("query the API of %s: status %s", m.Name, resp.Status)
		}
		return nil
	}
}
