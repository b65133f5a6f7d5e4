package model

// Cluster is the record of the cluster as a whole.
type Cluster struct {
	ID      string `json:"id"`
	Version string `json:"version"` // the gate: moved only by completion

	// The cluster's CA and its key (PEM), of protocol level 5. Authorities take their place.
	CACert []byte `json:"ca-cert"`
	CAKey  []byte `json:"ca-key"`

	// Failed maps the image of a build (sha256:<hex>) to why a member was reverted
	// from it.
	Failed map[string]string `json:"failed,omitempty"`

	// Level is the protocol level that every member can read: that of the release
	// which began the cluster, until an upgrade of it is completed.
	Level int `json:"level,omitempty"`
	// Floor is the highest version that has led, once that is above Version.
	Floor string `json:"floor,omitempty"`

	ClusterNext
}

// FailedBefore returns why a member was reverted from a build that the archive
// brings, in whatever archive that came, or "".
func (c Cluster) FailedBefore(a Archive) string {
	for _, key := range a.builds() {
		if why := c.Failed[key]; why != "" {
			return why
		}
	}
	return ""
}

// Forgive forgets that the builds of an archive failed.
func (c *Cluster) Forgive(a Archive) {
	for _, key := range a.builds() {
		delete(c.Failed, key)
	}
}

// Member is what a member last reported of itself.
type Member struct {
	ID          string `json:"id"`
	Name        string `json:"name"`
	API         string `json:"api"`  // https://host:8092
	Raft        string `json:"raft"` // host:8093
	Version     string `json:"version"`
	Image       string `json:"image"`       // sha256:<hex> of the running executable
	Platform    string `json:"platform"`    // linux/amd64
	Incarnation string `json:"incarnation"` // of the data directory; new after a restore
	Boot        string `json:"boot"`        // of this process image; new after every exec
	PID         int    `json:"pid"`
	Observer    bool   `json:"observer,omitempty"` // replicates and never votes

	// Issues are what is out of the ordinary with its binary and its process, for people.
	Issues []string `json:"issues,omitempty"`

	// Verdict is set by a member that was reverted to its kept binary.
	Verdict *Verdict `json:"verdict,omitempty"`

	// Services are the services that its host has adopted, by name, from protocol level 7 on.
	Services []Instance `json:"services,omitempty"`
}

// Verdict says why an attempt at the new binary ended in the old one.
type Verdict struct {
	Upgrade string `json:"upgrade"`
	Attempt int    `json:"attempt"`
	Reason  string `json:"reason"`
}

// Removal is that an operator has removed a member. Its id never becomes a member again.
type Removal struct {
	ID   string `json:"id"`
	Name string `json:"name,omitempty"`
	At   string `json:"at"`            // RFC 3339
	Key  string `json:"key,omitempty"` // by which it is told why it is refused
}

// Peer is one member as consensus/peers shows it.
type Peer struct {
	ConsensusID   string
	ConsensusAddr string
	ApiUrl        string
	Name          string
	Passive       bool
	Observer      bool
	Offline       bool   // does not answer, or answers that it cannot do its part
	Reason        string `json:",omitempty"` // why it cannot
	Voter         bool
	Leader        bool
	Applied       uint64
	Version       string
	Image         string
	Platform      string
	Since         string `json:",omitempty"` // when it last started, RFC 3339; absent: it does not answer
}

// Info describes the server that answers, in Digital Rebar's names.
type Info struct {
	Arch           string   `json:"arch"`
	OS             string   `json:"os"`
	Version        string   `json:"version"`
	ID             string   `json:"id"`
	LocalID        string   `json:"local_id"`
	HaID           string   `json:"ha_id"`
	ServerHostname string   `json:"server_hostname"`
	Address        string   `json:"address"`
	APIPort        int      `json:"api_port"`
	HaEnabled      bool     `json:"ha_enabled"`
	HaIsActive     bool     `json:"ha_is_active"`
	HaStatus       string   `json:"ha_status"`
	HaActiveID     string   `json:"ha_active_id"`
	Features       []string `json:"features"`
	Errors         []string `json:"errors"`
	ClusterVersion string   `json:"cluster_version"`
	Image          string   `json:"image"`
}

// Absence is what is left of the cluster while a member is stopped for a moment that fits.
type Absence struct {
	Member string `json:"member"` // by name
	Voters int    `json:"voters"` // of the cluster, this member too if it is one
	Left   int    `json:"left"`   // voters that are healthy without it
	Quorum int    `json:"quorum"` // voters that it takes to write

	Notes []string `json:"notes"` // what is worth knowing, and no obstacle
}
