// Package api is a member's HTTP API. routes.go lists every route.
//
// Each group of routes is a type that calls the rest of the daemon through a small interface. SetReady
// supplies the implementations. A handler returns a status, a body and an error. Package access authenticates
// the caller, and package rest parses requests and writes responses.
package api
