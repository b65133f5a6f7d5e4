package manifest

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/theseusd/theseus/internal/text/lazyregexp"
)

var unavailablePattern = lazyregexp.New(`^([1-9]\d{0,5}|([1-9]\d?|100)%)$`)

// WrongUnavailable returns what is wrong with a value of max-unavailable, or "".
func WrongUnavailable(text string) string {
	if unavailablePattern.MatchString(text) {
		return ""
	}
	return fmt.Sprintf("%q is not a valid limit: write a whole number from 1, or 1%% to 100%%", text)
}

// Unavailable returns how many of a service's hosts a value of max-unavailable allows to be down.
// A percentage is rounded down. The result is at least 1, also for "".
func Unavailable(text string, hosts int) int {
	digits, percent := strings.CutSuffix(text, "%")
	n, _ := strconv.Atoi(digits) // 0 for ""
	if percent {
		n = n * hosts / 100
	}
	return max(1, min(n, hosts))
}
