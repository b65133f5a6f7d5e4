//go:build thorough && (!race || sweep)

package simulation

// largeCluster is how many members `make thorough` simulates.
const largeCluster = 1000

func manySizes() []int { return []int{300, 250, 200, 150, 100, 80, 60, 40, 30, 20} }
