package haproxy

import (
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/theseusd/theseus/host/recipe"
	"github.com/theseusd/theseus/host/recipe/driver"
)

func plainInstance() *driver.Instance {
	return driver.NewInstance(recipe.Launch{CallLimit: 10 * time.Minute}, func(string) string { return "" }, nil)
}

func TestFrontAttempts(t *testing.T) {
	for text, want := range map[string]string{
		"defaults\n mode http\nfrontend f\n bind :443 ssl crt x":                 "a request at https://127.0.0.1:443/",
		"defaults web\n mode http\ndefaults\nfrontend f from web\n bind :80":     "a request at http://127.0.0.1:80/",
		"defaults web\n mode http\ndefaults\nfrontend f\n bind :80":              "a connection at 127.0.0.1:80",
		"listen f\n mode http\n bind :7000\n stats uri /stats":                   "a request at http://127.0.0.1:7000/stats",
		"backend b\n server a db:6432\nfrontend f\n bind :5\n default_backend b": "the start of a login at 127.0.0.1:5",
		"listen f\n bind [2001:db8::9]:5000":                                     "the section 'f' on a host without the virtual address",
	} {
		var c config
		c.add("file", text)
		var got []string
		for _, a := range c.frontAttempts(plainInstance(), c.sections[len(c.sections)-1], keepalived{addresses: []string{"2001:db8::9"}}) {
			got = append(got, a.Name())
		}
		if !slices.Contains(got, want) {
			t.Errorf("%q: got %q, want %q among them", text, got, want)
		}
	}
}

func TestWatchAddresses_NextHolderFails(t *testing.T) {
	var status atomic.Int32
	status.Store(http.StatusOK)
	holder := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(int(status.Load())) }))
	defer holder.Close()
	address, port, _ := net.SplitHostPort(holder.Listener.Addr().String())
	var c config
	c.add("file", "listen shop\n mode http\n bind :"+port)
	compare := c.watchAddresses(t.Context(), plainInstance(), []string{address})
	status.Store(http.StatusServiceUnavailable)
	if err := compare(t.Context()); err == nil || !strings.Contains(err.Error(), "503") {
		t.Errorf("got %v, want the status 503", err)
	}
	status.Store(http.StatusOK)
	if err := compare(t.Context()); err != nil {
		t.Error(err)
	}
}
