package patch

// Phased explains an update that the distribution offers to only some hosts so far.
const Phased = "it is phased, and arrives by itself"

// KeptBack turns a model.PackageChange.LeftOut into a reason for people. host is a name, or words such as "the host".
func KeptBack(host, leftOut string) string {
	switch leftOut {
	case "held":
		return host + " holds it with apt-mark"
	case "excluded in host.yaml":
		return host + " excludes it in host.yaml"
	case "phased":
		return Phased
	}
	return host + " leaves it out (" + leftOut + ")"
}
