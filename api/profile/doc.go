// Package profile implements the routes for Digital Rebar's profiles and their params. The caller
// supplies the tracking profile.
package profile
