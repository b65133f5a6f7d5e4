// Package lab is the harness of the end-to-end tests, the demo, the benchmarks and chaos. It builds
// the binaries with make (builder.go), runs members on loopback addresses (member.go, cluster.go),
// loads them with raw HTTP clients that never retry (load.go), and drives upgrades (rollout.go).
// For patches and reboots it boots Debian hosts (host.go, host_network.go) with a repository (apt.go).
//
// It treats members as black boxes, and observes them only through the kernel and the public API.
// It returns errors instead of failing a test.
package lab
