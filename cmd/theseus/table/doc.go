// Package table formats API responses as JSON, YAML or tables. It escapes control characters in
// tables, so that text from a server cannot control the terminal.
package table
