//go:build !thorough

package e2e

const testedShuffles = 8
