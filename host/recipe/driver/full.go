package driver

import "errors"

// Full marks the error of a probe or a client check if the server itself says that it is full, or limits its clients.
// That is no evidence against an update.
func Full(err error) error { return fullError{err} }

type fullError struct{ error }

func (e fullError) Unwrap() error { return e.error }

// isFull reports whether Full has marked an error, or the recipe knows it as such an answer.
func (in *Instance) isFull(err error) bool {
	if errors.As(err, new(fullError)) {
		return true
	}
	return in.full != nil && in.full(err)
}
