// Package api is a member's HTTP API. routes.go lists every route.
//
// Each group of routes is a type with a small interface to the code that it drives, and SetReady
// wires them up. A handler returns a status, a body and an error. Package access authenticates the
// caller, and package rest parses requests and writes responses.
package api
