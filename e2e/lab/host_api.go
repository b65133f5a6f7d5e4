package lab

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/model"
)

// HostAPI is a client of the members on a Network, logged in as admin.
type HostAPI struct {
	*http.Client
	hosts    []*Host
	password string
}

// API returns a client of the cluster that SetUpTheseus has formed.
func (n *Network) API(password string) (*HostAPI, error) {
	ca, err := os.ReadFile(n.shared("ca.pem"))
	trusted := x509.NewCertPool()
	trusted.AppendCertsFromPEM(ca)
	transport := &http.Transport{DialContext: n.Dial, DisableKeepAlives: true, TLSClientConfig: &tls.Config{RootCAs: trusted}}
	return &HostAPI{&http.Client{Timeout: 20 * time.Second, Transport: transport}, n.Hosts, password}, err
}

// Send sends a request to the member on h. The error is nil if the member responds, whatever the status.
func (a *HostAPI) Send(ctx context.Context, h *Host, method, path, body string) (status int, answer []byte, err error) {
	r, err := http.NewRequestWithContext(ctx, method, "https://"+h.IP+":8092"+path, strings.NewReader(body))
	if err != nil {
		return 0, nil, err
	}
	r.SetBasicAuth("admin", a.password)
	response, err := a.Do(r)
	if err != nil {
		return 0, nil, err
	}
	defer response.Body.Close()
	answer, err = io.ReadAll(response.Body)
	return response.StatusCode, answer, err
}

// Dashboard starts a proxy to the member on h, on this machine's loopback, for a browser that is not on the hosts' network.
func (a *HostAPI) Dashboard(h *Host) *httptest.Server {
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "https", Host: h.IP + ":8092"})
	proxy.Transport = a.Transport
	proxy.ErrorLog = log.New(io.Discard, "", 0) // the host may reboot, which the browser sees as 502
	return httptest.NewServer(proxy)
}

// ErrNotFound is the error that AskHosts returns for the status 404.
var ErrNotFound = errors.New("not found")

// AskHosts decodes the answer of the first member that gives one.
func AskHosts[T any](ctx context.Context, a *HostAPI, path string) (v T, err error) {
	for _, h := range a.hosts {
		status, answer, failure := a.Send(ctx, h, "GET", path, "")
		switch err = failure; {
		case err != nil:
		case status == http.StatusOK:
			err = json.Unmarshal(answer, &v)
			return v, err
		case status == http.StatusNotFound:
			return v, ErrNotFound
		default:
			err = fmt.Errorf("%s answers %d %s", h.Name, status, answer)
		}
	}
	return v, err
}

// AwaitHealthy waits until every member has reported a service as healthy.
func (a *HostAPI) AwaitHealthy(ctx context.Context, service string) error {
	return a.awaitInstances(ctx, service, len(a.hosts), func(m model.ServiceMember) bool { return !m.Healthy })
}

func (a *HostAPI) awaitInstances(ctx context.Context, service string, count int, lags func(model.ServiceMember) bool) error {
	return Until(ctx, "the members to report "+service+" as healthy", func() (bool, error) {
		s, err := AskHosts[model.Service](ctx, a, "/api/v3/services/"+service+"?consistent=true")
		if err != nil {
			return false, err
		}
		if len(s.Members) == count && !slices.ContainsFunc(s.Members, lags) {
			return true, nil
		}
		time.Sleep(4 * LookEvery) // the hosts need the CPU
		return false, fmt.Errorf("they report %+v", s.Members)
	})
}

// AwaitClusters waits until so many instances of a service are healthy, and have named their cluster.
func (a *HostAPI) AwaitClusters(ctx context.Context, service string, instances int) error {
	return a.awaitInstances(ctx, service, instances, func(m model.ServiceMember) bool { return !m.Healthy || m.Cluster == "" })
}
