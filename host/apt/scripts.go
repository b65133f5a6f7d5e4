package apt

import (
	"archive/tar"
	"context"
	"io"
	"path"
	"path/filepath"
	"slices"

	"github.com/theseusd/theseus/host/pkgmgr"
	"github.com/theseusd/theseus/internal/text/lazyregexp"
)

const maxScript = 1 << 20

var packageField = lazyregexp.New(`(?m)^Package: *(\S+)`)

// NewScripts returns the preinst and the postinst of each deb that a patch has downloaded, by the package's bare name.
// It leaves out a deb that dpkg cannot read, whose installation reports that.
func NewScripts(ctx context.Context, p pkgmgr.Patch) map[string]string {
	downloaded, _ := filepath.Glob(p.File("debs/*.deb")) // the patterns are valid
	shipped, _ := filepath.Glob(p.Repository() + "/*.deb")
	scripts := map[string]string{}
	for _, file := range slices.Concat(downloaded, shipped) {
		texts, err := controlFilesOf(ctx, file)
		if name := packageField.FindStringSubmatch(texts["control"]); err == nil && name != nil {
			scripts[name[1]] += texts["preinst"] + "\n" + texts["postinst"] + "\n"
		}
	}
	return scripts
}

func controlFilesOf(ctx context.Context, deb string) (map[string]string, error) {
	texts := map[string]string{}
	err := scanArchive(ctx, "--ctrl-tarfile", deb, func(files *tar.Reader) error {
		for {
			h, err := files.Next()
			if err == io.EOF {
				return nil
			} else if err != nil {
				return err
			}
			text, err := io.ReadAll(io.LimitReader(files, maxScript))
			if err != nil {
				return err
			}
			texts[path.Base(h.Name)] = string(text)
		}
	})
	return texts, err
}
