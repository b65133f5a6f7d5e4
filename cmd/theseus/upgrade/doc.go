// Package upgrade is the commands of theseus system upgrade.
//
//	upgrade.go  all of it in one go, guide.go: with questions, preview.go: what is shown before the last one
//	stage.go    the archive's way to the cluster
//	start.go    options of a run, schedule.go and zone.go: when it starts
//	follow.go   what is written while it goes on, data.go: of the data that migrates
//	status.go   how an upgrade reads, why.go and history.go too
//
// It knows what the API says, and must never decide in a member's place.
package upgrade
