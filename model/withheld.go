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
	// Run is the ID of the run whose failure or undo has withheld the version. It is "" after `theseus host withhold`.
	Run string `json:"run,omitempty"`
	// FailedOn is the name of the host on which that run has failed.
	FailedOn string `json:"failed-on,omitempty" level:"13"`
	// Failed is set if its own installation has failed.
	Failed bool `json:"failed,omitempty"`
	// SearchOn is the ID of the first host on which a schedule may try this suspect again, apart from the others of its run.
	SearchOn string `json:"search-on,omitempty"`
	// Downgraded is set if Theseus has withheld it because another tool has taken it back.
	Downgraded bool `json:"downgraded,omitempty" level:"11"`
	// Blamed is set in a person's entry if Theseus has withheld the version too.
	Blamed bool `json:"blamed,omitempty" level:"11"`
}

// ByHand reports whether a person has withheld the version.
func (w Withheld) ByHand() bool { return w.Run == "" && !w.Downgraded }

// Blame names the updates that a failure is evidence against.
type Blame struct {
	Packages []PackageChange `json:"packages,omitempty"` // empty if no update is at fault
	Why      string          `json:"why"`                // the evidence, in a few words
	// Failed names those of Packages whose installation has failed. They are bad, whatever else was.
	Failed []string `json:"failed,omitempty"`
	// InBake is set if the fault has shown in a bake. No undo has then tested the evidence.
	InBake bool `json:"in-bake,omitempty"`
	// Explains holds the IDs of the runs whose failed bakes had the only suspect too. Their suspects are no longer withheld.
	Explains []string `json:"explains,omitempty" level:"11"`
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
	Warning string `json:"warning,omitempty"` // set if that version may not be the one that was meant
}
