package model

// ServiceRelease is a package of services that has run in this cluster, and that its hosts may return to.
type ServiceRelease struct {
	Archive Archive       `json:"archive"` // of a run that returns to it
	Data    []ReleaseData `json:"data"`    // one for each cluster in which it has run
}

// ReleaseData says whether the data of one cluster still fits a release.
type ReleaseData struct {
	Service string `json:"service"`
	Cluster string `json:"cluster,omitempty"`
	// Next holds the images of the release right after it. Their expand and migrate phases promise to keep it working.
	Next []string `json:"next,omitempty"`
	// Change is the first event since it last ran there that has ended that promise, or "".
	Change string `json:"change,omitempty"`
	Backup string `json:"backup,omitempty"` // names the backup before Change, if one was made
}

// EarlierRelease is a ServiceRelease, as the list of services shows it.
type EarlierRelease struct {
	Package string
	Version string
	Refusal string `json:",omitempty"` // why the service cannot return to it now
}

// ShortImage returns the start of an image, which is enough to tell the trees of one service apart.
func ShortImage(image string) string {
	const length = len("sha256:") + 12
	return image[:min(len(image), length)]
}
