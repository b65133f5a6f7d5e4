// Package lab drives real members from the outside: it builds the binaries with make,
// starts them as processes on loopback addresses, loads them with clients that write HTTP
// themselves and never retry, and looks at what the kernel and the public API say. The
// end-to-end tests, the demo, the benchmarks and chaos share it.
//
//	builder.go    builds, keys and packages, each made once
//	migrating.go  packages that bring migrations
//	enlarge.go    an archive made larger
//	member.go     one theseusd process: start, signal, stop
//	process.go    what the kernel knows of it
//	cluster.go    several members, joined
//	systemd.go    a systemd of its own to run them
//	kv.go         the example service on the members' hosts
//	conn.go       one TLS connection, HTTP/1.1 by hand
//	upload.go     an upload that can be cut
//	client.go     a paced client that notes every answer and every failure
//	load.go       many of them, and what must not be lost
//	tallies.go    what they add up to
//	rollout.go    stage, run and follow an upgrade
//	watch.go      notes when more than one member is out of service
//
// It must never know how a member is made inside: of our packages it imports model only,
// for the names on the wire, and internal/freeport. It must never know of a test either:
// it returns errors, and whoever calls it decides what they mean.
package lab
