package e2e

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

var (
	sample  = regexp.MustCompile("(?ms)^```.*?^```")
	link    = regexp.MustCompile(`\]\(([^)\s]+)\)`)
	heading = regexp.MustCompile(`(?m)^#+ (.+)$`)
	unnamed = regexp.MustCompile(`[^\w\- ]`) // characters that are dropped from a heading's anchor
)

// linked returns an error that lists the broken file and heading links in the documents below root.
func linked(root string) error {
	var dead []error
	err := filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && path != root && strings.HasPrefix(d.Name(), "."):
			return fs.SkipDir
		case filepath.Ext(path) != ".md":
			return nil
		}
		text, err := os.ReadFile(path)
		for _, found := range link.FindAllStringSubmatch(sample.ReplaceAllString(string(text), ""), -1) {
			if to := found[1]; !strings.Contains(to, ":") && !reaches(path, to) {
				dead = append(dead, fmt.Errorf("%s: (%s) leads nowhere", path, to))
			}
		}
		return err
	})
	return errors.Join(append(dead, err)...)
}

// reaches reports whether a link's target exists.
func reaches(from, to string) bool {
	file, name, _ := strings.Cut(to, "#")
	path := from
	if file != "" {
		path = filepath.Join(filepath.Dir(from), file)
	}
	if name == "" {
		_, err := os.Stat(path)
		return err == nil
	}
	text, _ := os.ReadFile(path) // without the file there is no heading
	for _, h := range heading.FindAllStringSubmatch(sample.ReplaceAllString(string(text), ""), -1) {
		if strings.ReplaceAll(unnamed.ReplaceAllString(strings.ToLower(h[1]), ""), " ", "-") == name {
			return true
		}
	}
	return false
}

func TestDocs_Links(t *testing.T) {
	check(t, linked(builder.Root()))
}

// Released programs, alert rules and sample files name these pages, so they must stay where they are.
func TestDocs_PrintedPages(t *testing.T) {
	index := filepath.Join(builder.Root(), "docs", "README.md")
	for _, page := range []string{"audit.md", "install.md", "keys.md", "manual-upgrade.md", "members.md#removing",
		"monitoring.md", "recovery.md", "service-hosts.md", "upgrade.md"} {
		if !reaches(index, page) {
			t.Errorf("docs/%s is gone, and a release names it", page)
		}
	}
}
