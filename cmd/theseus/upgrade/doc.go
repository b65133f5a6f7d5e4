// Package upgrade implements `theseus system upgrade` and its subcommands, most of them in a file of
// their name. The members make all decisions; this package sends requests and shows the results.
//
//	upgrade.go  stage, start and follow in one command
//	guide.go    the interactive form; preview.go shows the plan and findings before it confirms
//	start.go    run options; schedule.go and zone.go parse start times and windows
//	follow.go   progress of the upgrade; data.go, of its data migrations
package upgrade
