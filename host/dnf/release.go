package dnf

import (
	"cmp"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/pkgmgr"
	"github.com/theseusd/theseus/internal/text/lazyregexp"
	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
)

var (
	// distTag matches the family and the number of a release, in the version of an rpm.
	distTag    = lazyregexp.New(`-.*[.+_](el|f)c?(\d\d?)(?:[._+]|uek|$)`)
	platformID = lazyregexp.New(`^platform:(el|f)(\d+)$`)
)

// isForeign reports whether a change is built for a later release than the host's, and than the version that it replaces.
// Vendors often build for an earlier one.
func isForeign(one model.PackageChange) bool {
	own := platformID.FindStringSubmatch(pkgmgr.OSRelease("PLATFORM_ID"))
	to := distTag.FindStringSubmatch(one.To)
	if own == nil || to == nil || to[1] != own[1] || natural.Compare(to[2], own[2]) <= 0 {
		return false
	}
	from := distTag.FindStringSubmatch(one.From)
	return from == nil || from[2] != to[2]
}

var (
	cachedRepository = lazyregexp.New(`([^/]+)-[0-9a-f]+/repodata/`)
	baseRepository   = lazyregexp.New(`(?i)baseos|^updates$`)
	indexTime        = lazyregexp.New(`<timestamp>(\d+)`)
)

// archives returns the newest index of the distribution's base repository, or else of any that has advisories.
func archives() []pkgmgr.Archive {
	var base, other pkgmgr.Archive
	files, _ := filepath.Glob(cacheDir + "/*/repodata/repomd.xml") // the pattern is valid
	for _, file := range files {
		id, text := cachedRepository.FindStringSubmatch(file), disk.ReadText(file)
		if id == nil || !strings.Contains(text, `"updateinfo"`) {
			continue
		}
		newest := &other
		if baseRepository.MatchString(id[1]) {
			newest = &base
		}
		for _, m := range indexTime.FindAllStringSubmatch(text, -1) {
			if seconds, err := strconv.ParseInt(m[1], 10, 64); err == nil && seconds > newest.Date.Unix() {
				*newest = pkgmgr.Archive{Name: id[1], Date: time.Unix(seconds, 0), Pause: pkgmgr.UpdatesPause}
			}
		}
	}
	return []pkgmgr.Archive{cmp.Or(base, other)}
}
