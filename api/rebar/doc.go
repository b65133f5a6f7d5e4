// Package rebar implements the remaining routes that Digital Rebar's clients call: object types,
// indexes, actions, the log and the certificate. Object types that Theseus lacks have empty lists.
package rebar
