package driver

import "errors"

// Syncing marks the error of a probe if the instance itself reports that it copies or loads its data, or changes its role.
// The instance is unhealthy, but a bake waits for it instead of blaming an update.
func Syncing(err error) error { return syncingError{err} }

// IsSyncing reports whether Syncing has marked an error.
func IsSyncing(err error) bool { return errors.As(err, new(syncingError)) }

type syncingError struct{ error }

func (e syncingError) Unwrap() error { return e.error }
