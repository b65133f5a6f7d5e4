//go:build !era

package model

// ClusterNext is empty, except in test builds that simulate a later version; see next_era.go.
type ClusterNext struct{}

// UserNext is empty, except in test builds that simulate a later version.
type UserNext struct{}
