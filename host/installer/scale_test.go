//go:build !thorough

package installer

const aptSeeds, dnfSeeds = 8, 2
