// Package stage takes a package from a client to every member, or refuses it. The prefix of a file names its part, here in
// the order of a staging:
//
//	upload     spools the bytes, refuses them while another upgrade is in the way, and sends them through the log
//	admission  decides whether the package may be staged, before any byte is replicated
//	trust      tracks the keys whose signatures this member accepts
//	compat     applies the version and platform rules to each member
//	attest     has each member verify its own copy, and the leader mark the package as staged
package stage
