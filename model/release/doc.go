// Package release has the rules about versions. It does no I/O, except that it reads stamps from bytes that it is given.
//
//	policy    whether a member may go from one version to another, and if not, by which path
//	stamp     the text that gives a binary's version without running it
//	migrated  the migrations that the data has had, and those that a version needs
package release
