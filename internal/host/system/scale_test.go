//go:build !thorough

package system

const aptSeeds, dnfSeeds = 8, 2
