//go:build thorough

package installer

const aptSeeds, dnfSeeds = 300, 100
