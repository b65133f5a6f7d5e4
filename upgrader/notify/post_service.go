package notify

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/nicholas-fedor/shoutrrr/pkg/format"
	"github.com/nicholas-fedor/shoutrrr/pkg/services/chat/discord"
	"github.com/nicholas-fedor/shoutrrr/pkg/services/chat/googlechat"
	"github.com/nicholas-fedor/shoutrrr/pkg/services/chat/mattermost"
	"github.com/nicholas-fedor/shoutrrr/pkg/services/chat/rocketchat"
	"github.com/nicholas-fedor/shoutrrr/pkg/services/chat/slack"
	"github.com/nicholas-fedor/shoutrrr/pkg/services/email/smtp"
	"github.com/nicholas-fedor/shoutrrr/pkg/services/incident/opsgenie"
	"github.com/nicholas-fedor/shoutrrr/pkg/services/incident/pagerduty"
	"github.com/nicholas-fedor/shoutrrr/pkg/services/push/gotify"
	"github.com/nicholas-fedor/shoutrrr/pkg/services/push/ntfy"
	"github.com/nicholas-fedor/shoutrrr/pkg/types"

	"github.com/theseusd/theseus/model"
)

// services returns the notification library's services that report delivery failures. The library's other
// services are left out, because they hide failures.
func services() map[string]func() types.Service {
	return map[string]func() types.Service{
		"discord":    func() types.Service { return &discord.Service{} },
		"googlechat": func() types.Service { return &googlechat.Service{} },
		"gotify":     func() types.Service { return &gotify.Service{} },
		"mattermost": func() types.Service { return &mattermost.Service{} },
		"ntfy":       func() types.Service { return &ntfy.Service{} },
		"opsgenie":   func() types.Service { return &opsgenie.Service{} },
		"pagerduty":  func() types.Service { return &pagerduty.Service{} },
		"rocketchat": func() types.Service { return &rocketchat.Service{} },
		"slack":      func() types.Service { return &slack.Service{} },
		"smtp":       func() types.Service { return &smtp.Service{} },
	}
}

// serviceOf returns the service for a receiver's URL.
func serviceOf(r model.Receiver) (types.Service, error) {
	u, err := url.Parse(r.URL)
	if err != nil {
		return nil, errURL
	}
	make, known := services()[u.Scheme]
	if !known {
		return nil, fmt.Errorf("url: expected http, https or one of %s before the colon", strings.Join(slices.Sorted(maps.Keys(services())), ", "))
	}
	service := make()
	if err := service.Initialize(u, nil); err != nil {
		return nil, urlError(u, err)
	}
	return service, nil
}

// serve sends a message through x. Three of the library's services do not accept a custom HTTP client, so
// this package makes their requests itself.
func (p *Poster) serve(x *exchange, service types.Service, n model.Notice) error {
	client := &http.Client{Transport: x}
	switch s := service.(type) {
	case *googlechat.Service:
		return sendGoogleChat(x, s.Config, n)
	case *opsgenie.Service:
		return sendOpsgenie(x, s.Config, n)
	case *slack.Service:
		return sendSlack(x, s.Config, n)
	case *discord.Service:
		s.HTTPClient, s.Sleeper = client, x
	case *rocketchat.Service:
		s.Client = client
	case *mattermost.Service:
		s.GetHTTPClient().Transport = x
	case *gotify.Service:
		*s.GetHTTPClient() = *client
		if s.Config.InsecureSkipVerify {
			x.client = p.unverified
		}
	case *ntfy.Service:
		s.SetHTTPClient(client)
		if s.Config.DisableTLSVerification {
			x.client = p.unverified
		}
	case *pagerduty.Service:
		s.SetHTTPClient(client)
		s.Config.DedupKey = incidentKey(s.Config.DedupKey, n)
		if n.Resolves() != "" {
			s.Config.Action = "resolve"
		}
	}
	return service.Send(postTextOf(n), &types.Params{})
}

// incidentKey returns the key that identifies a message's incident to a pager. A trouble uses its own ID
// instead of the key configured in the URL. Otherwise the end of one trouble would resolve every incident
// with that key.
func incidentKey(configured string, n model.Notice) string {
	return cmp.Or(n.About.Trouble, configured, n.ID)
}

func sendGoogleChat(x *exchange, c *googlechat.Config, n model.Notice) error {
	address := url.URL{Scheme: "https", Host: c.Host, Path: c.Path, RawQuery: url.Values{"key": {c.Key}, "token": {c.Token}}.Encode()}
	_, err := postJSON(x, address.String(), http.Header{}, googlechat.JSON{Text: postTextOf(n)})
	return err
}

func sendOpsgenie(x *exchange, c *opsgenie.Config, n model.Notice) error {
	address := url.URL{Scheme: "https", Host: net.JoinHostPort(c.Host, fmt.Sprint(c.Port)), Path: "/v2/alerts"}
	header := http.Header{"Authorization": {"GenieKey " + c.APIKey}}
	if alias := n.Resolves(); alias != "" {
		address.Path, address.RawQuery = address.Path+"/"+alias+"/close", "identifierType=alias"
		_, err := postJSON(x, address.String(), header, struct {
			Note   string `json:"note"`
			Source string `json:"source,omitempty"`
			User   string `json:"user,omitempty"`
		}{postTextOf(n), c.Source, c.User})
		return err
	}
	_, err := postJSON(x, address.String(), header, opsgenie.AlertPayload{
		Message: cmp.Or(c.Title, headline(n.Text, opsgenie.MaxMessageLength)), Description: strings.TrimSpace(postTextOf(n) + "\n" + c.Description),
		Alias:      incidentKey(c.Alias, n), // Opsgenie's deduplication key
		Responders: c.Responders, VisibleTo: c.VisibleTo, Actions: c.Actions, Tags: c.Tags, Details: c.Details,
		Entity: c.Entity, Source: c.Source, Priority: c.Priority, User: c.User, Note: c.Note,
	})
	return err
}

var errNotOK = errors.New("the answer is not ok")

// sendSlack also checks the response body, because Slack rejects some messages with status 200.
func sendSlack(x *exchange, c *slack.Config, n model.Notice) error {
	payload := slack.CreateJSONPayload(c, postTextOf(n))
	if !c.Token.IsAPIToken() {
		answer, err := postJSON(x, c.Token.WebhookURL(), http.Header{}, payload)
		if err == nil && len(answer) > 0 && string(answer) != "ok" {
			return errNotOK
		}
		return err
	}
	answer, err := postJSON(x, "https://slack.com/api/chat.postMessage", http.Header{"Authorization": {c.Token.Authorization()}}, payload)
	var result slack.APIResponse
	if err == nil && (json.Unmarshal(answer, &result) != nil || !result.Ok) {
		return errNotOK
	}
	return err
}

// urlError explains an invalid service URL. It names options but no values, unlike the library's errors.
func urlError(u *url.URL, err error) error {
	switch {
	case errors.Is(err, smtp.ErrFromAddressMissing):
		return errors.New("url: from: it is missing")
	case errors.Is(err, smtp.ErrToAddressMissing):
		return errors.New("url: to: it is missing")
	case u.Scheme == smtp.Scheme:
		return mailOptionError(u.Query())
	}
	return fmt.Errorf("url: invalid format for %s, see https://shoutrrr.nickfedor.com", u.Scheme)
}

// mailOptionError returns an error for the first mail option with an invalid value.
func mailOptionError(options url.Values) error {
	config := &smtp.Config{}
	known := format.NewPropKeyResolver(config)
	for _, name := range slices.Sorted(maps.Keys(options)) {
		if _, err := known.Get(name); err != nil || known.Set(name, options.Get(name)) == nil {
			continue
		}
		for field, values := range config.Enums() {
			if strings.EqualFold(field, name) {
				return fmt.Errorf("url: %s: expected one of %s", name, strings.Join(values.Names(), ", "))
			}
		}
		return fmt.Errorf("url: %s: invalid value for smtp", name)
	}
	return fmt.Errorf("url: expected only these smtp options: %s", strings.Join(known.QueryFields(), ", "))
}
