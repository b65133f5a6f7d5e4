package api

import (
	"errors"
	"net/http"
	"regexp"
	"slices"
	"sync"

	"github.com/theseusd/theseus/api/rest"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/notify"
)

var receiverName = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^[a-zA-Z0-9][a-zA-Z0-9._-]{0,63}$`) })

// receiverRequest is a receiver in a request.
type receiverRequest struct {
	URL    string   `json:"url"`
	Secret string   `json:"secret"`
	Events []string `json:"events"`
}

// receiverResponse is the response to put. It shows a generated secret, only this once.
type receiverResponse struct {
	Name   string   `json:"name"`
	Place  string   `json:"place"`
	Events []string `json:"events"`
	Secret string   `json:"secret,omitempty"`
}

func (a *API) listReceivers(http.Header, *http.Request) (int, any, error) {
	all, err := a.Notifier.Receivers()
	return http.StatusOK, all, err
}

// listTroubles lists the open troubles.
func (a *API) listTroubles(http.Header, *http.Request) (int, any, error) {
	record, err := fsm.Read(a.Store, (*fsm.View).Troubles)
	return http.StatusOK, append([]model.Trouble{}, record.Open...), err
}

// putReceiver sets a receiver. A webhook without a secret keeps its old one, or gets a new one.
func (a *API) putReceiver(_ http.Header, r *http.Request) (int, any, error) {
	var ask receiverRequest
	if err := rest.ReadStrict(r, &ask); err != nil {
		return 0, nil, err
	}
	is := model.Receiver{Name: r.PathValue("name"), URL: ask.URL, Secret: ask.Secret, Events: ask.Events}
	old, err := a.receiverSecret(is.Name)
	if err != nil {
		return 0, nil, err
	}
	is, made, err := a.completeReceiver(is, old)
	if err != nil {
		return 0, nil, err
	}
	err = a.writeReceiver(r, is, old)
	return http.StatusOK, receiverResponse{Name: is.Name, Place: notify.ReceiverPlace(is), Events: append([]string{}, is.Events...), Secret: made}, err
}

// completeReceiver checks a receiver, and gives a webhook without a secret the old one. If there is none, it makes one.
func (a *API) completeReceiver(is model.Receiver, old string) (_ model.Receiver, made string, _ error) {
	if !receiverName().MatchString(is.Name) {
		return is, "", model.Problemf(model.Refused, "name %q: expected letters, digits, - _ and ., 64 characters at most", is.Name).
			About("notifications", is.Name)
	}
	for _, e := range is.Events {
		if !slices.Contains(model.NoticeTypes(), e) {
			return is, "", model.Problemf(model.Refused, "events: %q: expected any of %q, or an empty list for all events",
				e, model.NoticeTypes()).About("notifications", is.Name)
		}
	}
	if is.Secret == "" && notify.IsWebhook(is) {
		if is.Secret = old; old == "" {
			made = notify.NewSecret()
			is.Secret = made
		}
	}
	if err := notify.CheckReceiver(is); err != nil {
		return is, "", model.Problemf(model.Refused, "%v", err).About("notifications", is.Name)
	}
	return is, made, nil
}

// writeReceiver stores a receiver, unless its stored secret is no longer old.
func (a *API) writeReceiver(r *http.Request, is model.Receiver, old string) error {
	err := a.access.Write(r, fsm.OpReceiverPut, fsm.ReceiverPut{Receiver: is, Was: fsm.KeyDigest(old)})
	switch {
	case errors.Is(err, fsm.ErrExists):
		err = model.Problemf(model.Conflict, "another request has set the key of receiver %s, or deleted that receiver, at the same time: nothing was changed, try again", is.Name).About("notifications", is.Name)
	case errors.Is(err, fsm.ErrConflict):
		err = model.Problemf(model.Conflict, "there are %d receivers, which is the limit: delete one first", fsm.ReceiversMost)
	}
	return err
}

// receiverSecret returns a receiver's secret, or "".
func (a *API) receiverSecret(name string) (secret string, err error) {
	err = a.Store.View(func(v *fsm.View) error {
		box, err := fsm.Past{View: v}.Outbox()
		if r := box.Receiver(name); r != nil {
			secret = r.Secret
		}
		return err
	})
	return secret, err
}

func (a *API) deleteReceiver(_ http.Header, r *http.Request) (int, any, error) {
	name := r.PathValue("name")
	err := a.access.Write(r, fsm.OpReceiverDelete, fsm.ReceiverDelete{Name: name})
	if errors.Is(err, fsm.ErrNotFound) {
		err = model.Problemf(model.NotFound, "there is no notification receiver %q", name).About("notifications", name)
	}
	return http.StatusOK, rest.Empty{}, err
}

func (a *API) testReceiver(_ http.Header, r *http.Request) (int, any, error) {
	all, err := a.Notifier.Test(r.Context(), r.PathValue("name"))
	return http.StatusOK, all, err
}
