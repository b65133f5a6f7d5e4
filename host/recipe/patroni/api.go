package patroni

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"

	"github.com/theseusd/theseus/host/recipe/driver"
)

// client talks to the REST API.
type client struct {
	settings
	in *driver.Instance
}

// send returns the status code and the body of an answer. Only a POST carries the login.
func (c client) send(ctx context.Context, method, url string, body []byte) (code int, answer []byte, err error) {
	request, err := http.NewRequestWithContext(ctx, method, url, bytes.NewReader(body))
	if err != nil {
		return 0, nil, err
	}
	transport := &http.Transport{DisableKeepAlives: true}
	if request.URL.Scheme == "https" {
		if transport.TLSClientConfig, err = c.tls.Config(request.URL.Hostname()); err != nil {
			return 0, nil, err
		}
	}
	if method == http.MethodPost && c.user != "" {
		request.SetBasicAuth(c.user, c.password)
	}
	response, err := transport.RoundTrip(request)
	if err != nil {
		return 0, nil, err
	}
	defer response.Body.Close()
	answer, err = io.ReadAll(io.LimitReader(response.Body, 1<<20))
	return response.StatusCode, answer, err
}

func get[T any](ctx context.Context, c client, url string) (v T, err error) {
	ctx, cancel := c.in.Request(ctx)
	defer cancel()
	code, answer, err := c.send(ctx, http.MethodGet, url, nil)
	if err == nil && code != http.StatusOK {
		err = fmt.Errorf("status %d", code)
	} else if err == nil {
		err = json.Unmarshal(answer, &v)
	}
	if err != nil {
		return v, fmt.Errorf("get %s: %w", url, err)
	}
	return v, nil
}

// switchover returns the status code and the text of Patroni's answer.
func (c client) switchover(ctx context.Context, leader, candidate string) (code int, text string, err error) {
	body, _ := json.Marshal(map[string]string{"leader": leader, "candidate": candidate}) // strings always encode
	code, answer, err := c.send(ctx, http.MethodPost, c.url+"/switchover", body)
	return code, string(answer), err
}

// status is a member's answer to /patroni.
type status struct {
	State, Role   string
	ServerVersion int  `json:"server_version"`
	Unlocked      bool `json:"cluster_unlocked"`
	Pause         bool
	Tags          struct{ NoLoadBalance *tag }
	SystemID      string `json:"database_system_identifier"`
	Patroni       struct{ Scope, Version string }
	XLog          struct {
		Location int64
		Received int64 `json:"received_location"`
		Replayed int64 `json:"replayed_location"`
	}
	Replication []struct {
		Name  string `json:"application_name"`
		State string
	}
}

func (s status) leads() bool {
	return s.State == "running" && !s.Unlocked && (s.Role == "master" || s.Role == "primary" || s.Role == "standby_leader")
}

// checkRunning tells the states of a reinit, a rewind, a restart and a switchover from failures such as "start failed" and "crashed".
func (s status) checkRunning() error {
	err := fmt.Errorf("the state of PostgreSQL is %q: see Patroni's log", s.State)
	switch s.State {
	case "running":
		return nil
	case "stopping", "stopped", "creating replica", "starting", "restarting":
		return driver.Syncing(err)
	}
	return err
}

func (s status) position() int64 { return max(s.XLog.Location, s.XLog.Received, s.XLog.Replayed) }

// scalar is a value of Patroni's configuration, in which numbers and booleans may also be strings.
type scalar string

func (s *scalar) UnmarshalJSON(text []byte) error {
	if string(text) != "null" {
		*s = scalar(strings.ToLower(strings.Trim(string(text), `"`)))
	}
	return nil
}

func (s scalar) isOn() bool {
	return s != "" && s != "false" && s != "off" && s != "no" && s != "0"
}

func (s scalar) or(fallback int64) int64 {
	if n, err := strconv.ParseInt(string(s), 10, 64); err == nil {
		return n
	}
	return fallback
}
