// Package start parses a request to start an upgrade, checks it against the records, and builds the
// commands that start or schedule it. It refuses run options that a member cannot read or that
// would have no effect. It is pure.
package start
