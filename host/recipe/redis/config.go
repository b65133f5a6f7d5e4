package redis

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/theseusd/theseus/host/recipe/driver"
	"github.com/theseusd/theseus/internal/lists"
	"github.com/theseusd/theseus/internal/text/lazyregexp"
)

// directive is a line of a configuration file, or an option of the command line.
type directive struct {
	name   string // in lower case; that of a Sentinel's directive has two words
	args   []string
	origin string
}

// config holds the directives of a server in the order in which it reads them.
type config struct {
	file       string
	dir        string // the working directory, which the directive dir changes
	directives []directive
}

// synonyms maps the older names of directives, and those of Valkey, to Redis's.
var synonyms = map[string]string{"slaveof": "replicaof", "primaryauth": "masterauth", "primaryuser": "masteruser"}

const maxIncludeDepth = 16

// read adds the directives of a file and of those that it includes.
func (c *config) read(file string, depth int) error {
	if depth > maxIncludeDepth {
		return fmt.Errorf("%s includes itself", file)
	}
	text, err := os.ReadFile(file)
	for line := range strings.Lines(string(text)) {
		err = errors.Join(err, c.add(splitLine(line), file, depth))
	}
	return err
}

// readOptions adds the options of a command line, such as --port 6380.
func (c *config) readOptions(args []string, origin string) (err error) {
	isOption := func(arg string) bool { return strings.HasPrefix(arg, "--") }
	for i, arg := range args {
		if isOption(arg) {
			values := args[i+1:]
			if end := slices.IndexFunc(values, isOption); end >= 0 {
				values = values[:end]
			}
			err = errors.Join(err, c.add(append(strings.Fields(arg[2:]), values...), origin, 0))
		}
	}
	return err
}

func (c *config) add(words []string, origin string, depth int) (err error) {
	if len(words) < 2 {
		return nil
	}
	d := directive{strings.ToLower(words[0]), words[1:], origin}
	switch d.name {
	case "include":
		files := []string{c.path(d.args[0])}
		if strings.ContainsAny(d.args[0], "*?[") {
			files, _ = filepath.Glob(files[0]) // Redis ignores a pattern without a match
		}
		for _, file := range files {
			err = errors.Join(err, c.read(file, depth+1))
		}
	case "dir":
		c.dir = c.path(d.args[0])
	case "sentinel":
		d.name, d.args = "sentinel "+strings.ToLower(d.args[0]), d.args[1:]
	}
	if name, found := synonyms[d.name]; found {
		d.name = name
	}
	if len(d.args) > 0 {
		c.directives = append(c.directives, d)
	}
	return err
}

func (c *config) path(name string) string {
	if name == "" || filepath.IsAbs(name) {
		return name
	}
	return filepath.Join(c.dir, name)
}

// all returns the directives with a name.
func (c *config) all(name string) []directive {
	return lists.Without(c.directives, func(d directive) bool { return d.name != name })
}

// get returns the arguments of the last directive with a name, separated by spaces.
func (c *config) get(name string) (f driver.Found) {
	for _, d := range c.all(name) {
		f = driver.Found{Value: strings.Join(d.args, " "), Origin: d.origin}
	}
	return f
}

// getPath is like get for a directive that names a file.
func (c *config) getPath(name string) driver.Found {
	f := c.get(name)
	f.Value = c.path(f.Value)
	return f
}

const noPrimary = "no one"

// primary returns "HOST PORT" of the primary that the next start would follow, or noPrimary.
func (c *config) primary() string {
	if of := c.get("replicaof").Value; of != "" && !strings.EqualFold(of, noPrimary) {
		return of
	}
	return noPrimary
}

var (
	word   = lazyregexp.New(`([^\s"']*)(?:"((?:\\.|[^"\\])*)"|'((?:\\'|[^'])*)')|(\S+)`)
	escape = lazyregexp.New(`\\(x[0-9a-fA-F]{2}|.)`)
)

// splitLine returns the words of a line of a configuration file, without their quotes.
func splitLine(line string) (words []string) {
	if strings.HasPrefix(strings.TrimSpace(line), "#") {
		return nil
	}
	for _, m := range word.FindAllStringSubmatch(line, -1) {
		quoted := escape.ReplaceAllStringFunc(m[2], func(e string) string {
			if text, err := strconv.Unquote(`"` + e + `"`); err == nil && strings.Contains("xnrtba", e[1:2]) {
				return text
			}
			return e[1:]
		})
		words = append(words, m[1]+quoted+strings.ReplaceAll(m[3], `\'`, "'")+m[4])
	}
	return words
}

// notePrimary makes the next start follow a primary. CONFIG REWRITE would undo the edits in the file that a
// restart is meant to apply.
func notePrimary(file, primary string) error {
	f, err := os.OpenFile(file, os.O_WRONLY|os.O_APPEND, 0)
	if err == nil {
		_, err = fmt.Fprintf(f, "\nreplicaof %s\n", primary)
		err = errors.Join(err, f.Sync(), f.Close())
	}
	if err != nil {
		return fmt.Errorf("note the instance's role in its configuration file: %w", err)
	}
	return nil
}
