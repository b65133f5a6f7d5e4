// Package cli is the framework that all commands of theseus share.
//
//	app.go        the process's streams, environment and global flags
//	command.go    constructors for commands, and usage errors
//	arguments.go  validation of the global flags, and suggestions for typos
//	variables.go  sets flags from environment variables
//	connect.go    builds the API client; reach.go prompts for missing settings
//	request.go    sends a request and prints the response
//	exit.go       exit codes; report.go formats errors
package cli
