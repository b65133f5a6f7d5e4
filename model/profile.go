package model

// TrackingProfile is the name of the read-only profile that shows the upgrade.
const TrackingProfile = "rackn-system-upgrade-tracking"

// ProfileLimit is the maximum size of a profile, in bytes of JSON. A read or replacement holds the
// whole profile in memory, and a replacement delays all other writes.
const ProfileLimit = 1 << 20

// Profile is a named set of params, in Digital Rebar's format.
type Profile struct {
	Validated     bool
	Available     bool
	Errors        []string
	ReadOnly      bool
	Meta          map[string]string
	Endpoint      string
	Bundle        string
	Partial       bool
	Name          string
	Description   string
	Documentation string
	Params        map[string]any
	Profiles      []string
}

// Fill sets the fields that the server owns, and replaces nil collections with empty ones. Clients
// compute patches against the response, where null differs from {}.
func (p *Profile) Fill() {
	p.Validated, p.Available, p.Partial = true, true, false
	if p.Errors == nil {
		p.Errors = []string{}
	}
	if p.Meta == nil {
		p.Meta = map[string]string{}
	}
	if p.Params == nil {
		p.Params = map[string]any{}
	}
	if p.Profiles == nil {
		p.Profiles = []string{}
	}
}

// BlobInfo is the response to an upload. Path is the package's digest, as sha256:<hex>.
type BlobInfo struct {
	Path string
	Size int64
}

// UploadSlots is the Model of an Error that refuses an upload because the member has too many.
const UploadSlots = "upload-slots"
