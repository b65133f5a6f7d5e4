// Package patch has the rules of patches and reboots. It does no I/O. Kind, in hostrun.go, defines the kind of run.
// The prefix of the other files names their part:
//
//	update    an update, which is a source package in one version, and the platform of a host
//	proof     which versions each host has run, and which updates other hosts may therefore install
//	received  the updates that each host has received
//	withheld  the list of withheld versions
package patch
