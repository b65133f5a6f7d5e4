// Package api is a member's HTTP API. routes.go lists every route.
//
// Each group of routes is a type that calls the rest of the daemon through a small interface. SetReady
// supplies the implementations. A handler returns a status, a body and an error. Package access authenticates
// the caller, and package rest parses requests and writes responses.
//
// A route declares its role and all of its inputs. Anything else is refused, because an ignored filter or dry-run
// flag is dangerous. Routes are served before the store opens, since clients already wait on the inherited socket.
package api
