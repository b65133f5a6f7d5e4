package deploy

import (
	"os"
	"path/filepath"
	"strings"

	"github.com/theseusd/theseus/internal/text/lazyregexp"
	"github.com/theseusd/theseus/model"
)

// sonameLink matches the start of a library's path, up to its major version, in the directories
// that ldconfig scans by default.
var sonameLink = lazyregexp.New(`^(/usr(/local)?)?/lib(32|64)?(/[^/]+-linux-[^/]+)?/lib[^/]*\.so\.[0-9]+`)

// checkLibrary refuses to adopt a library under any name other than that of its installed file. ldconfig runs
// during most package installations and points the soname link at the newest file name. After a rollback,
// that link would dangle.
func (s Adoptee) checkLibrary(path string) error {
	link := sonameLink.FindString(path)
	target, err := os.Readlink(s.Root + link)
	if link == "" || err != nil || strings.Contains(target, "/") {
		return nil
	}
	installed := filepath.Join(filepath.Dir(link), target)
	if path == installed {
		return nil
	}
	return model.Problemf(model.Refused, "%s cannot be adopted, because ldconfig would change which file %s is: in the manifest's files field, name only %s, with the new library as its source, such as `new.deb:%s`",
		s.Root+path, filepath.Base(link), installed, link)
}
