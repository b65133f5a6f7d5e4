// Package client is the Go client for the Theseus HTTP API.
//
// A [Client] talks to one member, and any member answers for the whole cluster. Reads are retried
// for up to [Config.Patience] while the member does not answer, which hides a restart. Writes are
// sent once: if the connection breaks before the response, the outcome is unknown, and the error
// says so.
//
// A response of status 400 or above is returned as a *[model.Error]. A missing response is an
// *[Unreachable].
//
// The package reads no environment variables or configuration files; all settings come from
// [Config].
package client
