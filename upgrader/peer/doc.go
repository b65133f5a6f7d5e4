// Package peer asks one or all other members for their health, and describes their problems.
// upgrader/health.go produces the answers.
package peer
