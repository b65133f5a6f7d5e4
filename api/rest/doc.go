// Package rest routes and parses requests and writes responses, in the form that Digital Rebar's
// clients expect.
//
// A handler returns a status, a body and an error. One function writes every response, and one
// table maps problems to statuses. Every response has a content type, and those of status 400 and
// above use Digital Rebar's error format. A request with input that its endpoint does not declare
// is refused before the handler runs.
//
// The files listing*.go filter, sort and page lists. patch.go and jsonpatch*.go apply JSON patches and merge patches.
package rest
