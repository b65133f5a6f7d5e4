// Package model defines the types of the API and of the replicated records, and their JSON
// encoding. It does no I/O.
//
// Profiles, info, errors and consensus responses use Digital Rebar's PascalCase field names.
// Upgrade records use lower-case names.
package model
