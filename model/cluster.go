package model

// Cluster is the record of the cluster as a whole.
type Cluster struct {
	ID      string `json:"id"`
	Version string `json:"version"` // the cluster version; only completion raises it

	// The cluster's CA and its key (PEM) at protocol level 5. Authorities replaces them later.
	CACert []byte `json:"ca-cert"`
	CAKey  []byte `json:"ca-key"`

	// Failed maps a build's image (sha256:<hex>) to the reason why a member was reverted from it.
	Failed map[string]string `json:"failed,omitempty"`

	// Level is the protocol level that every member can read. It starts at the level of the release that
	// created the cluster, and rises after an upgrade is completed.
	Level int `json:"level,omitempty"`
	// Floor is the minimum leader version: the highest version that any leader has run. It is set only if that
	// version is above Version.
	Floor string `json:"floor,omitempty"`

	ClusterNext
}

// FailedBefore returns why a member was reverted from one of the package's builds, even if that build came in
// another package. It returns "" if none has failed.
func (c Cluster) FailedBefore(a Archive) string {
	for _, key := range a.builds() {
		if why := c.Failed[key]; why != "" {
			return why
		}
	}
	return ""
}

// Forgive clears the recorded failures of the package's builds.
func (c *Cluster) Forgive(a Archive) {
	for _, key := range a.builds() {
		delete(c.Failed, key)
	}
}

// Member is a member's latest report about itself.
type Member struct {
	ID          string `json:"id"`
	Name        string `json:"name"`
	API         string `json:"api"`  // https://host:8092
	Raft        string `json:"raft"` // host:8093
	Version     string `json:"version"`
	Image       string `json:"image"`       // sha256:<hex> of the running binary
	Platform    string `json:"platform"`    // linux/amd64
	Incarnation string `json:"incarnation"` // identifies the data directory; changes after a restore
	Boot        string `json:"boot"`        // identifies the process; changes with every exec
	PID         int    `json:"pid"`
	Observer    bool   `json:"observer,omitempty"` // replicates and never votes

	// Issues describes problems with the member's binary and process.
	Issues []string `json:"issues,omitempty"`
	// LostBinary repeats the entry of Issues that reports a missing rollback binary, or is empty. It exists from
	// protocol level 8 on.
	LostBinary string `json:"lost-binary,omitempty" level:"8"`

	// Verdict is set by a member that was reverted to its previous binary.
	Verdict *Verdict `json:"verdict,omitempty"`

	// Services are the host's adopted services, sorted by name, from protocol level 7 on.
	Services []Instance `json:"services,omitempty" level:"7"`
	// PeerAddresses are those of the host's addresses that are among the Peers of any instance, from protocol level 10 on.
	PeerAddresses []string `json:"peer-addresses,omitempty" level:"10"`
	// RootNote says that the host's root helper, CLI or units are older than the cluster, with the remedy. Unlike an issue, it
	// refuses no upgrade. It exists from protocol level 10 on.
	RootNote string `json:"root-note,omitempty" level:"10"`
}

// Verdict explains why an attempt ended with the previous binary restored.
type Verdict struct {
	Upgrade string `json:"upgrade"`
	Attempt int    `json:"attempt"`
	Reason  string `json:"reason"`
}

// Removal records that an operator removed a member. Its ID can never join again.
type Removal struct {
	ID   string `json:"id"`
	Name string `json:"name,omitempty"`
	At   string `json:"at"`            // RFC 3339
	Key  string `json:"key,omitempty"` // the member's public key, kept so that the member can be recognized and told of its removal
}

// Peer is one member as the consensus/peers route lists it.
type Peer struct {
	ConsensusID   string
	ConsensusAddr string
	ApiUrl        string
	Name          string
	Passive       bool
	Observer      bool
	Offline       bool   // does not answer, or reports that it cannot work
	Reason        string `json:",omitempty"` // why it cannot work
	Voter         bool
	Leader        bool
	Applied       uint64
	Version       string
	Image         string
	Platform      string
	Since         string `json:",omitempty"` // last start, RFC 3339; "" if it does not answer
}

// Info describes the answering server, with Digital Rebar's field names.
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

// MemberRemoved is the message in Info.Errors, and in the response of /readyz, of a member that was removed.
const MemberRemoved = "this member was removed from the cluster: to join again it needs an empty data directory and a join token"

// Absence describes the cluster as it would be while one member is briefly stopped.
type Absence struct {
	Member string `json:"member"` // name
	Voters int    `json:"voters"` // all voters, including this member if it is one
	Left   int    `json:"left"`   // healthy voters that remain while this member is stopped
	Quorum int    `json:"quorum"` // voters needed to write

	Notes []string `json:"notes"` // remarks that do not prevent the stop
}
