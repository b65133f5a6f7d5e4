package cli

import (
	"encoding/json"
	"errors"
	"io"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/model"
)

// jsonError is the JSON form of an error: the API's error object plus the CLI's own fields.
type jsonError struct {
	Model    string
	Key      string
	Type     string
	Messages []string
	Code     int      // HTTP status; 0 without a response
	Kind     string   // one word for each exit code
	Exit     int      // the exit code
	Member   string   // URL of the member that was contacted, if any
	Remedy   []string // suggested next steps
}

func failedBy(err error) jsonError {
	end := exitOf(err)
	f := jsonError{Type: "CLIENT_ERROR", Kind: end.kind, Exit: end.code, Remedy: append([]string{}, advice(err)...)}
	_, f.Messages = splitError(err)
	if explained, is := errors.AsType[Explained](err); is {
		f.Messages = append(f.Messages, explained.Causes()...)
	}
	var answer *model.Error
	var problem *model.Problem
	var wrong *usageError
	switch {
	case errors.As(err, &answer):
		f.Model, f.Key, f.Type, f.Code = answer.Model, answer.Key, answer.Type, answer.Code
	case errors.As(err, &problem):
		f.Model, f.Key = problem.Model, problem.Key
	case errors.As(err, &wrong):
		f.Messages, f.Remedy = []string{wrong.err.Error()}, append(f.Remedy, wrong.path+" --help")
	}
	var refused *client.Refusal
	var gone *client.Unreachable
	switch {
	case errors.As(err, &refused):
		f.Member = refused.Endpoint
	case errors.As(err, &gone):
		f.Member = gone.Endpoint
	}
	return f
}

// reportJSON writes err as one line.
func reportJSON(w io.Writer, err error) {
	e := json.NewEncoder(w)
	e.SetEscapeHTML(false)
	e.Encode(failedBy(err))
}
