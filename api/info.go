package api

import (
	"errors"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/theseusd/theseus/api/access"
	"github.com/theseusd/theseus/api/rest"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/backup"
)

// featureFlags returns the feature flags that clients test for. A container's first process cannot
// upgrade itself, and only a cluster of one has the inline upgrade.
func (a *API) featureFlags(members int) []string {
	switch {
	case a.Contained:
		return []string{}
	case members == 1:
		return []string{"inline-upgrade", "two-phase-rolling-upgrades"}
	}
	return []string{"two-phase-rolling-upgrades"}
}

// described is the info response. A faulty test build changes its encoding; see schema_fault.go.
type described struct {
	model.Info
	NeedsOperator []string `json:"needs_operator,omitempty"` // a part of Errors
}

func (a *API) getInfo(http.Header, *http.Request) (int, any, error) {
	info, err := a.ownInfo()
	if err != nil || info.ClusterVersion == "" { // a member that has just joined has no records yet
		return http.StatusOK, described{Info: info}, err
	}
	calls, err := a.Status.ServiceCalls()
	return http.StatusOK, described{Info: info, NeedsOperator: calls}, err
}

// ownInfo describes this member with Digital Rebar's field names.
func (a *API) ownInfo() (model.Info, error) {
	leader, led := a.Cluster.Leader()
	platform, arch, _ := strings.Cut(a.Self.Platform, "/")
	host, port := hostPort(a.Self.API)
	i := model.Info{
		OS: platform, Arch: arch, Version: a.Self.Version, Image: a.Self.Image,
		ID: a.Self.ID, LocalID: a.Self.ID, ServerHostname: a.Self.Name, Address: host, APIPort: port,
		HaIsActive: led && leader == a.Self.ID, HaActiveID: leader, HaStatus: haStatus(leader, a.Self.ID),
		Features: a.featureFlags(0), Errors: []string{},
	}
	if a.Cluster.Removed() {
		i.Errors = append(i.Errors, model.MemberRemoved)
	}
	if fault := a.Store.Fault(); fault != nil {
		i.Errors = append(i.Errors, fault.Error())
	}
	err := a.Store.View(func(v *fsm.View) error {
		c, err := v.Cluster()
		if err != nil {
			return err
		}
		members, err := v.Members()
		i.HaID, i.ClusterVersion, i.HaEnabled = c.ID, c.Version, len(members) > 1
		i.Features = a.featureFlags(len(members))
		if err != nil {
			return err
		}
		issues, err := backup.ScheduleIssues(v)
		gaps, gapsErr := gapIssues(v)
		i.Errors = append(append(i.Errors, issues...), gaps...)
		return errors.Join(err, gapsErr)
	})
	if errors.Is(err, fsm.ErrNotFound) { // this member has joined but has not caught up yet
		return i, nil
	}
	if err != nil {
		return i, err
	}
	issues, err := a.Status.Issues()
	i.Errors = append(i.Errors, issues...)
	return i, err
}

func haStatus(leader, self string) string {
	switch leader {
	case "":
		return "Connecting"
	case self:
		return "Up"
	}
	return "In-Sync"
}

// hostPort splits https://host:port.
func hostPort(api string) (host string, port int) {
	u, err := url.Parse(api)
	if err != nil {
		return "", 0
	}
	host, text, err := net.SplitHostPort(u.Host)
	if err != nil {
		return u.Host, 0
	}
	port, _ = strconv.Atoi(text) // 0 means unknown
	return host, port
}

// Default and maximum lifetime of a login token.
const (
	tokenLife    = 8 * time.Hour
	tokenLongest = model.LongestToken
)

// tokenAnswer is the response to a login.
type tokenAnswer struct {
	Token string
	Info  model.Info
}

// newToken issues a token to the logged-in user, or to the user that an admin names.
func (a *API) newToken(_ http.Header, r *http.Request) (int, any, error) {
	seconds, err := rest.QueryNumber(r, "ttl", int(tokenLife/time.Second), 1, int(tokenLongest/time.Second))
	if err != nil {
		return 0, nil, err
	}
	role, _, err := rest.QueryValue(r, "role")
	if err != nil {
		return 0, nil, err
	}
	secret, err := a.access.IssueFor(r, r.PathValue("name"), time.Duration(seconds)*time.Second, access.Role(role))
	if err != nil {
		return 0, nil, err
	}
	info, err := a.ownInfo()
	return http.StatusOK, tokenAnswer{Token: secret, Info: info}, err
}
