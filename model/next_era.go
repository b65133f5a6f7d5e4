//go:build era

package model

// ClusterNext holds the fields of Cluster that only the next version knows. Tests use the build tag
// era to simulate that version.
type ClusterNext struct {
	Era *Era `json:"era,omitempty"`
}

// UserNext holds the fields of User that only the next version knows.
type UserNext struct {
	Era int `json:"era,omitempty"` // 1 once the record was converted
}

// Era records the last change of the cluster version.
type Era struct {
	Version string `json:"version"`
	Since   string `json:"since"`
}
