// Package client is the Go client for the Theseus HTTP API.
//
// A [Client] talks to one member, and any member answers for the whole cluster. Reads are retried
// for up to [Config.Patience] while the member does not answer, which hides a restart. Writes are
// sent once: if the connection breaks before the response, the outcome is unknown, and the error
// says so.
//
// An upgrade takes three calls: [Client.Stage] or [Client.Upload], [Client.Start], and
// [Follower.Run].
//
// A response of status 400 or above is returned as a *[Refusal], which wraps a *[model.Error]. A
// missing response is an *[Unreachable].
//
// All settings come from [Config], except for the proxy, which follows HTTPS_PROXY and NO_PROXY.
package client
