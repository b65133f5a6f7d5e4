package cli

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/cmd/theseus/table"
	"github.com/theseusd/theseus/model"
)

// Report prints err in the format of Digital Rebar's client. A single message follows the subject on the same
// line, and several are listed below it. If there is no subject, the first message is used as one.
func Report(w io.Writer, err error) {
	if err == nil {
		return
	}
	subject, messages := splitError(err)
	if len(messages) == 1 || len(messages) > 1 && len(subject) == 0 {
		subject, messages = append(subject, messages[0]), messages[1:]
	}
	fmt.Fprintln(w, table.Printable("Error: "+strings.Join(subject, ": ")))
	for _, m := range append(messages, advice(err)...) {
		fmt.Fprintln(w, "  "+table.Printable(m))
	}
}

// splitError splits err into its subject and messages.
func splitError(err error) (subject, messages []string) {
	var answer *model.Error
	var problem *model.Problem
	switch {
	case errors.As(err, &answer):
		return about(answer.Type, answer.Model, answer.Key), answer.Messages
	case errors.Is(err, context.Canceled):
		return nil, []string{"interrupted"}
	case errors.As(err, &problem):
		return about("", problem.Model, problem.Key), problem.Messages
	}
	return nil, strings.Split(err.Error(), "\n")
}

func about(kind, model, key string) []string {
	var all []string
	if kind != "" {
		all = append(all, kind)
	}
	if key != "" {
		model += "/" + key
	}
	if model != "" {
		all = append(all, model)
	}
	return all
}

// Advise adds a remedy to err, which is printed below its message.
func Advise(err error, remedy string) error { return &advisedError{err, remedy} }

type advisedError struct {
	error
	remedy string
}

func (e *advisedError) Unwrap() error  { return e.error }
func (e *advisedError) Advice() string { return e.remedy }

// advice returns remedies that only the client can know.
func advice(err error) []string {
	var e *model.Error
	var authority x509.UnknownAuthorityError
	var advised interface {
		error
		Advice() string
	}
	var all []string
	if errors.As(err, &advised) {
		all = append(all, advised.Advice())
	}
	if errors.Is(err, client.ErrCleared) {
		all = append(all, "theseus system upgrade status shows the members whose version differs from the cluster's, and what to do")
	}
	switch {
	case errors.As(err, &e) && e.Code == http.StatusUnauthorized:
		all = append(all, "log in with `theseus login`, or set THESEUS_KEY=user:password or THESEUS_TOKEN")
	case errors.As(err, &authority):
		all = append(all, "set the cluster's CA with THESEUS_CA_CERT or --ca-cert (every member has it as tls/ca.pem in its data directory), or accept any certificate with -k; after `theseus login` neither is needed, unless THESEUS_ENDPOINT is set; on a member's host, try sudo")
	}
	return all
}
