package manifest

import (
	"fmt"
	"strings"

	"github.com/Masterminds/semver/v3"

	"github.com/theseusd/theseus/internal/text/lazyregexp"
)

var (
	hyphenRange = lazyregexp.New(`(\S+)\s+-\s+(\S+)`)
	firstBound  = lazyregexp.New(`^[\s,]*([<>=!~^]*)\s*([^\s,]+)[\s,]*`)
)

// CheckFrom returns an error if a string is not a valid value of the "from" field.
func CheckFrom(from string) error {
	_, err := inRange(from, version{numbers: make([]uint64, 3)})
	return err
}

// inRange reports whether a version satisfies the "from" field. Ranges use the syntax of Masterminds/semver,
// but bounds may also be non-semver versions (see type version).
func inRange(from string, v version) (allowed bool, err error) {
	if whole, err := semver.NewConstraint(canonicalRange(from)); err == nil {
		whole.IncludePrerelease = true
		return whole.Check(v.core()), nil
	}
	for alternative := range strings.SplitSeq(from, "||") {
		all := true
		for rest, first := hyphenRange.ReplaceAllString(alternative, ">= $1, <= $2"), true; first || rest != ""; first = false {
			m := firstBound.FindStringSubmatch(rest)
			if m == nil {
				return false, fmt.Errorf("%q lacks a version", from)
			}
			within, err := inBound(m[1], m[2], v)
			if err != nil {
				return false, err
			}
			all, rest = all && within, rest[len(m[0]):]
		}
		allowed = allowed || all
	}
	return allowed, nil
}

func inBound(operator, text string, v version) (bool, error) {
	if semantic, err := semver.NewConstraint(canonicalRange(operator + text)); err == nil {
		semantic.IncludePrerelease = true
		return semantic.Check(v.core()), nil
	}
	if bound, ok := parseVersion(text); ok {
		order := v.compare(bound)
		within, known := map[string]bool{"": order == 0, "=": order == 0, "!=": order != 0,
			"<": order < 0, "<=": order <= 0, ">": order > 0, ">=": order >= 0}[operator]
		if known {
			return within, nil
		}
	}
	return false, fmt.Errorf("%q is not a version bound such as >= 3.3", operator+text)
}
