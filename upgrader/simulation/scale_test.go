//go:build !thorough && (!race || sweep)

package simulation

// largeCluster is how many members a plain `go test` simulates; see also scale_thorough_test.go.
const largeCluster = 150

func manySizes() []int { return []int{100, 80, 60, 40, 30, 20} }
