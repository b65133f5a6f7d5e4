// Package page serves the dashboard at /. The dashboard starts, follows and explains upgrades
// through the public API, with the viewer's login. It loads nothing from other hosts, so it works
// on an isolated network.
//
// The files in assets are served as written, without a build step. assets/vendor holds preact and
// htm, unchanged, with their licences.
package page
