// Package peer asks one or all other members for their health, and describes their problems.
// Package health produces the answers.
package peer
