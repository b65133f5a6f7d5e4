// Package consensus runs Raft for one member, on its store and member port, with the settings and corrections
// that Theseus needs. It hides hashicorp/raft's futures, leadership errors and logging from the layers above.
//
// A member is Leading only after a barrier in its term, so it has applied all earlier commits (S1). A member
// that cannot write its log reports the failure and does not stand for election (S31). A member whose store
// has stopped leaves Raft (S11).
package consensus
