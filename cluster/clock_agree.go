package cluster

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/internal/lists"
	"github.com/theseusd/theseus/internal/text/natural"
)

// maxSkew is the largest difference at which two clocks still agree.
const maxSkew = time.Hour

// clockReading is the offset of another member's clock from the local one.
type clockReading struct {
	name  string
	ahead time.Duration
}

// agreedClocks returns the largest group of clocks that agree, or nil if the group is not a majority of the
// members. In a tie it prefers the group with the local clock.
func agreedClocks(readings []clockReading, members int) []clockReading {
	all := append(slices.Clone(readings), clockReading{})
	slices.SortFunc(all, func(a, b clockReading) int { return int((a.ahead - b.ahead).Seconds()) })
	var best []clockReading
	for i := range all {
		end := i
		for end < len(all) && all[end].ahead-all[i].ahead <= maxSkew {
			end++
		}
		if group := all[i:end]; len(group) > len(best) || len(group) == len(best) && withSelf(group) {
			best = group
		}
	}
	if 2*len(best) <= members {
		return nil
	}
	return best
}

func withSelf(group []clockReading) bool { return slices.Contains(group, clockReading{}) }

// clockDisagreement describes the first clock that is far from the local one, or returns "".
func clockDisagreement(readings []clockReading) string {
	far := lists.Without(readings, func(r clockReading) bool { return r.ahead.Abs() <= maxSkew })
	if len(far) == 0 {
		return ""
	}
	return fmt.Sprintf("its clock is %s, and no majority agrees on the time: correct the wrong clock, and run a time service on every member (chrony, systemd-timesyncd)", describeSkew(-far[0].ahead, far[:1]))
}

// describeSkew describes the local clock's offset from other clocks. It rounds to hours to keep the text
// stable, because each change of the text causes a new report.
func describeSkew(ahead time.Duration, others []clockReading) string {
	var names []string
	for _, r := range others {
		names = append(names, r.name)
	}
	natural.Sort(names)
	where := "ahead of"
	if ahead < 0 {
		where = "behind"
	}
	return fmt.Sprintf("about %d h %s that of %s", int(ahead.Abs().Round(time.Hour).Hours()), where, strings.Join(names, ", "))
}
