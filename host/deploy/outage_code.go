package deploy

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/instance"
	"github.com/theseusd/theseus/host/recipe"
	"github.com/theseusd/theseus/host/tree"
	"github.com/theseusd/theseus/internal/os/proc"
	"github.com/theseusd/theseus/internal/os/shell"
	"github.com/theseusd/theseus/internal/os/unit"
	"github.com/theseusd/theseus/internal/text/lazyregexp"
)

// This file decides whether a command runs a service's code. Naming a path is not enough: a backup job or a web server
// may only read there, and must not be stopped for it.

var (
	interpreterName = lazyregexp.New(
		`^(python|pypy|node|nodejs|bun|deno|ruby|bundle|perl|php|php-fpm|java|dotnet|mono|lua|tclsh|uwsgi|beam\.smp)[0-9.]*$`)
	shellName = lazyregexp.New(`^(sh|bash|dash|ash|ksh|zsh)$`)
	// wrapperName matches the programs and keywords after which another program's name follows.
	wrapperName = lazyregexp.New(
		`^(exec|env|then|do|else|if|while|until|nice|ionice|nohup|flock|timeout|chronic|sudo|su|runuser|setpriv)$`)
	// searchVariable matches the variables through which an interpreter finds code.
	searchVariable = lazyregexp.New(`^(\w*PATH|\w*LIB|BUNDLE_GEMFILE|VIRTUAL_ENV)$`)
)

const (
	maxScriptSize  = 128 << 10
	maxScriptDepth = 2 // a wrapper, and a script that it calls
)

// programDirs is the search path of systemd and of most shells.
var programDirs = []string{"/usr/local/sbin", "/usr/local/bin", "/usr/sbin", "/usr/bin", "/sbin", "/bin"}

// codeFinder recognizes the files of one service.
type codeFinder struct{ instance.Prover }

// has reports whether a file lies at one of the service's paths or in one of its trees, by name or through links.
func (f codeFinder) has(file string) bool {
	if f.Adopted(file) || tree.Within(file, f.Trees) {
		return true
	}
	real, err := filepath.EvalSymlinks(file)
	return err == nil && tree.Within(real, f.Trees)
}

// unitRuns reports whether a unit's commands run the service's code.
func (f codeFinder) unitRuns(l unit.Launch) bool {
	if len(l.Commands) == 0 {
		return false
	}
	c := newCommands(l.Dir)
	for _, args := range l.Commands {
		if archive := recipe.ImageArchive(args); archive != "" && f.has(archive) {
			return true
		}
		c.addScript(strings.Join(args, " "), 0)
	}
	env := l.Env
	for _, pattern := range l.EnvFiles {
		files, _ := filepath.Glob(pattern) // systemd reports a malformed pattern
		for _, file := range files {
			more, _ := shell.ReadUnitEnv(file) // and an unreadable file
			env = slices.Concat(env, more)
		}
	}
	for _, variable := range env {
		name, value, _ := strings.Cut(variable, "=")
		if searchVariable.MatchString(name) || slices.Contains(c.variables, name) {
			c.addWords(value, 0)
		}
	}
	return f.runBy(c)
}

// scriptRuns reports whether the text of a shell script runs the service's code.
func (f codeFinder) scriptRuns(text string) bool {
	c := newCommands("")
	c.addScript(text, 0)
	return f.runBy(c)
}

// processRuns reports whether a process runs the service's code. It reads no script, since the programs that a script
// calls are processes themselves.
func (f codeFinder) processRuns(pid int) bool {
	program := proc.Executable(pid).Path
	switch {
	case f.Adopted(program) || tree.Within(program, f.Trees):
		return true
	case isShell(program): // neither a login's directory counts, nor the text after -c
		script := scriptOf(proc.Arguments(pid))
		if script != "" && !filepath.IsAbs(script) {
			script = filepath.Join(proc.WorkingDirectory(pid), script)
		}
		return isFile(script) && f.has(script)
	case interpreterName.MatchString(filepath.Base(program)):
		c := newCommands(proc.WorkingDirectory(pid))
		c.addWords(strings.Join(proc.Arguments(pid), " "), maxScriptDepth)
		c.interprets = true
		return f.runBy(c)
	}
	return false
}

// scriptOf returns the file that a shell with these arguments reads, or "".
func scriptOf(args []string) string {
	for _, arg := range args[min(1, len(args)):] {
		if !strings.HasPrefix(arg, "-") {
			return arg
		}
		if !strings.HasPrefix(arg, "--") && strings.Contains(arg, "c") {
			break
		}
	}
	return ""
}

// runBy reports whether commands name a program or a script of the service, or give an interpreter a directory of it.
func (f codeFinder) runBy(c *commands) bool {
	for _, word := range c.words {
		for _, file := range c.places(word) {
			if !f.has(file) {
				continue
			}
			mode := fileMode(file)
			if mode.IsDir() && c.interprets {
				return true
			}
			if mode.IsRegular() && instance.IsCode(file) {
				return true
			}
		}
	}
	return false
}

// commands collects the words of some commands, and of the scripts that they call. It does not parse a shell's
// grammar: a wrong word at worst stops one more unit.
type commands struct {
	words      []string
	dirs       []string // the directories that relative words may refer to
	variables  []string // the names of those that the words use
	interprets bool     // a word names an interpreter
	read       map[string]bool
}

func newCommands(dir string) *commands {
	c := &commands{read: map[string]bool{}}
	if filepath.IsAbs(dir) {
		c.words = []string{dir}
		c.dirs = []string{dir}
	}
	return c
}

// addScript adds lines of a shell. The first word of a command may be the bare name of a program.
func (c *commands) addScript(text string, depth int) {
	text = withoutComments(text)
	c.addWords(text, depth)
	for command := range strings.FieldsFuncSeq(text, partsCommands) {
		c.addCommand(strings.Fields(command), depth)
	}
}

// addCommand adds the program of one command, which may follow assignments, and wrappers with their options.
func (c *commands) addCommand(words []string, depth int) {
	wrapped := false
	for i, word := range words {
		word = strings.Trim(word, `"'`)
		isUser := i > 0 && words[i-1] == "-u"
		switch {
		case isUser, strings.Contains(word, "="), strings.HasPrefix(word, "-"):
		case wrapperName.MatchString(filepath.Base(word)):
			wrapped = true
		case isShell(word): // the text after -c follows
		default:
			file := lookPath(word)
			c.addWords(file, depth)
			if file != "" || !wrapped { // a wrapper also has operands, such as a time limit
				return
			}
		}
	}
}

func partsCommands(r rune) bool { return strings.ContainsRune("\n;&|()`", r) }
func partsWords(r rune) bool    { return partsCommands(r) || strings.ContainsRune(" \t\"'=:,<>*", r) }

func withoutComments(text string) string {
	var kept strings.Builder
	for line := range strings.Lines(text) {
		line = strings.TrimPrefix(line, "#!")
		if !strings.HasPrefix(strings.TrimSpace(line), "#") {
			kept.WriteString(line)
		}
	}
	return kept.String()
}

// lookPath returns the file that a shell would run for a word, or "".
func lookPath(word string) string {
	if filepath.IsAbs(word) && instance.IsCode(word) {
		return word
	}
	for _, dir := range programDirs {
		if file := dir + "/" + word; isFile(file) {
			return file
		}
	}
	return ""
}

func (c *commands) addWords(text string, depth int) {
	for word := range strings.FieldsFuncSeq(text, partsWords) {
		if rest, isVariable := strings.CutPrefix(word, "$"); isVariable { // its value is among the directories
			name, below, _ := strings.Cut(rest, "/")
			c.variables = append(c.variables, strings.Trim(name, "{}"))
			word = "./" + below
		}
		if slices.Contains(c.words, word) {
			continue
		}
		c.words = append(c.words, word)
		c.interprets = c.interprets || interpreterName.MatchString(filepath.Base(word))
		if filepath.IsAbs(word) && fileMode(word).IsDir() {
			c.dirs = append(c.dirs, word)
		} else if strings.Contains(word, "/") && depth < maxScriptDepth {
			c.addFiles(c.places(word), depth+1)
		}
	}
}

// addFiles adds the text of those files that are scripts.
func (c *commands) addFiles(files []string, depth int) {
	for _, file := range files {
		info, err := os.Stat(file)
		if c.read[file] || err != nil || !info.Mode().IsRegular() || info.Size() > maxScriptSize || !instance.IsCode(file) {
			continue
		}
		c.read[file] = true
		text := disk.ReadText(file)
		firstLine, _, _ := strings.Cut(text, "\n")
		switch {
		case strings.Contains(text, "\x00"): // a binary
		case strings.HasSuffix(file, ".sh"), slices.ContainsFunc(strings.Fields(firstLine), isShell):
			c.addScript(text, depth)
		default:
			c.addWords(withoutComments(text), maxScriptDepth)
		}
	}
}

func isShell(program string) bool { return shellName.MatchString(filepath.Base(program)) }

// places returns the files that a word may name. A bare word, such as shop.wsgi, may be a module in a directory.
func (c *commands) places(word string) (files []string) {
	if filepath.IsAbs(word) {
		return []string{filepath.Clean(word)}
	}
	module, _, _ := strings.Cut(word, ".")
	for _, dir := range c.dirs {
		if strings.ContainsAny(word, "/.") {
			files = append(files, filepath.Join(dir, word))
		}
		if module != "" && !strings.Contains(word, "/") && !slices.Contains(programDirs, dir) {
			files = append(files, filepath.Join(dir, module))
		}
	}
	return files
}

// fileMode returns the mode of a file, and fs.ModeIrregular for a missing one.
func fileMode(file string) fs.FileMode {
	info, err := os.Stat(file)
	if err != nil {
		return fs.ModeIrregular
	}
	return info.Mode()
}

func isFile(file string) bool { return fileMode(file).IsRegular() }
