//go:build thorough

package system

const aptSeeds, dnfSeeds = 300, 100
