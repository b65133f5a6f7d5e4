package cli

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"math"
	"net/http"
	"slices"
	"strings"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/cmd/theseus/table"
	"github.com/theseusd/theseus/model"
)

// Report prints err. Further messages and the remedies are listed below the first message.
func Report(w io.Writer, err error) { report(w, math.MaxInt, err) }

// Explained is an error whose text is a headline.
type Explained interface {
	error
	// Page returns the lines that follow the headline, and take the place of any advice.
	Page(columns int) string
	// Causes returns the further messages of the error's JSON form.
	Causes() []string
}

func report(w io.Writer, columns int, err error) {
	if err == nil {
		return
	}
	object, messages := splitError(err)
	lines := slices.Clone(messages)
	switch {
	case len(lines) == 0:
		lines = []string{object}
	case object != "" && (lines[0] == "Not Found" || lines[0] == "already exists"): // Digital Rebar's texts name no object
		lines[0] = object + ": " + lines[0]
	}
	if !as[Detached](err) {
		lines[0] = "Error: " + lines[0]
	}
	explained, hasPage := errors.AsType[Explained](err)
	if !hasPage {
		lines = append(lines, advice(err)...)
	}
	fmt.Fprintln(w, table.Printable(lines[0]))
	for _, m := range lines[1:] {
		fmt.Fprintln(w, indent+table.Printable(m))
	}
	if hasPage {
		fmt.Fprint(w, explained.Page(columns))
	}
}

const indent = "  "

// Detached explains an interruption that is expected. It has the exit code of any other, and is not printed as an error.
type Detached string

func (d Detached) Error() string { return string(d) }
func (d Detached) Unwrap() error { return context.Canceled }

// splitError returns the object that err is about, if any, and its messages.
func splitError(err error) (object string, messages []string) {
	var answer *model.Error
	var problem *model.Problem
	var detached Detached
	switch {
	case errors.As(err, &answer):
		object = strings.Trim(answer.Model+"/"+answer.Key, "/")
		if len(answer.Messages) == 0 {
			object = strings.Trim(answer.Type+": "+object, ": ")
		}
		return object, answer.Messages
	case errors.As(err, &detached):
		return "", []string{string(detached)}
	case errors.Is(err, context.Canceled):
		return "", []string{"interrupted"}
	case errors.As(err, &problem):
		return strings.Trim(problem.Model+"/"+problem.Key, "/"), problem.Messages
	}
	return "", strings.Split(err.Error(), "\n")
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
	case as[*noLoginError](err):
	case errors.As(err, &e) && e.Code == http.StatusUnauthorized:
		all = append(all, "log in with `theseus login`, or set THESEUS_KEY=user:password or THESEUS_TOKEN")
	case errors.As(err, &authority):
		all = append(all, "set the cluster's CA with THESEUS_CA_CERT or --ca-cert (every member has it as tls/ca.pem in its data directory), or accept any certificate with -k; after `theseus login` neither is needed, unless THESEUS_ENDPOINT is set; on a member's host, try sudo")
	}
	return all
}
