package model

// PackageVersion names one version of a distribution's package, or all of its versions.
type PackageVersion struct {
	Package string `json:"package"`
	Version string `json:"version,omitempty"` // "" for all
	// Source is the package's source package, as the hosts have named it.
	Source string `json:"source,omitempty"`
}

// String returns NAME or NAME=VERSION.
func (p PackageVersion) String() string {
	if p.Version == "" {
		return p.Package
	}
	return p.Package + "=" + p.Version
}

// Withheld is a version that every patch leaves out, with the other binaries of its source. From protocol level 10 on.
type Withheld struct {
	PackageVersion
	Reason string `json:"reason"`
	By     string `json:"by"`
	At     string `json:"at"`
}

// WithholdRequest asks to withhold a version.
type WithholdRequest struct {
	Package string `json:"package"`
	Version string `json:"version,omitempty"` // "" for all
	Reason  string `json:"reason"`
}

// WithholdResult is the answer to a WithholdRequest.
type WithholdResult struct {
	Withheld
	Warning string `json:"warning,omitempty"` // set if no host is known to have that version pending
}
