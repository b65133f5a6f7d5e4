package instance

import (
	"bufio"
	"bytes"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/theseusd/theseus/host/recipe"
	"github.com/theseusd/theseus/internal/os/proc"
	"github.com/theseusd/theseus/internal/text/lazyregexp"
)

// A process does not show which modules its interpreter has read. So this file follows the import statements,
// beginning at the script.

// language says how an interpreter finds modules.
type language struct {
	program  *lazyregexp.Regexp
	suffix   string
	variable string   // the environment variable with further directories
	dirs     []string // patterns; without the standard library if that is updated with the interpreter
	imports  func(keyword, rest string) []string
	// whole is set if an import stands for every module below the directory of that name, since a
	// program may compute the names of its plug-ins.
	whole bool
}

var languages = []language{
	{program: lazyregexp.New(`^(platform-)?python[\d.]*$`), suffix: ".py", variable: "PYTHONPATH", imports: pythonImports, whole: true,
		dirs: []string{"/usr/local/lib*/python3*/*-packages", "/usr/lib*/python3*/*-packages"}},
	{program: lazyregexp.New(`^perl[\d.]*$`), suffix: ".pm", variable: "PERL5LIB", imports: requiredFiles,
		dirs: []string{"/usr/share/perl5", "/usr/lib/*/perl5/5*", "/usr/*/perl5/vendor_perl"}},
	{program: lazyregexp.New(`^ruby[\d.]*$`), suffix: ".rb", variable: "RUBYLIB", imports: requiredFiles, whole: true,
		dirs: []string{"/usr/lib/ruby/vendor_ruby", "/usr/share/rubygems-integration/*/gems/*/lib", "/usr/share/gems/gems/*/lib"}},
	{program: lazyregexp.New(`^node(js)?$`), suffix: ".js", variable: "NODE_PATH", imports: nodeImports, whole: true,
		dirs: []string{"/usr/*/nodejs", "/usr/lib/*/nodejs", "/usr/lib/node_modules"}},
	{program: lazyregexp.New(`^((ba|da)?sh|php[\d.]*|lua[\d.]*)$`)}, // only the script is known
}

var (
	pythonName = lazyregexp.New(`^\w+`)
	nodeImport = lazyregexp.New(`\b(?:require|import|from)[ (]*['"]([\w@./-]+)['"]`)
	// application matches an argument that may name a module to a server, such as shop.wsgi:app or --app=shop.
	application  = lazyregexp.New(`^(?:--[\w-]+=|\[)?([A-Za-z_]\w*)[\w.]*(?::|\]?$)`)
	requiredName = lazyregexp.New(`^['"]?(\w[\w/:-]*)`)
)

// pythonImports returns the top-level names in "import a.b, c" or "from a.b import c".
func pythonImports(keyword, rest string) (names []string) {
	switch keyword {
	case "from":
		names = append(names, pythonName.FindString(rest))
	case "import":
		for part := range strings.SplitSeq(rest, ",") {
			names = append(names, pythonName.FindString(strings.TrimSpace(part)))
		}
	}
	return names
}

// requiredFiles returns the path in "use A::B;" or "require 'a/b'".
func requiredFiles(keyword, rest string) []string {
	if keyword != "use" && keyword != "require" {
		return nil
	}
	if m := requiredName.FindStringSubmatch(rest); m != nil {
		return []string{strings.ReplaceAll(m[1], "::", "/")}
	}
	return nil
}

// nodeImports returns the names and paths in "require('a')" or "import b from './b.js'".
func nodeImports(keyword, rest string) (names []string) {
	line := keyword + " " + rest
	if !strings.Contains(line, "require") && !strings.Contains(line, "import") && !strings.Contains(line, "from") { // far quicker
		return nil
	}
	for _, m := range nodeImport.FindAllStringSubmatch(line, -1) {
		names = append(names, strings.TrimSuffix(m[1], ".js"))
	}
	return names
}

// The limits of a search. Any user can start a process, and root reads its files.
const (
	maxEntries = 50_000
	maxBytes   = 64 << 20
)

// search collects the source files of one process.
type search struct {
	language
	path           []string
	names          map[string]bool
	files          []string
	entries, bytes int
}

// sources returns the script of an interpreter, and the modules that it may have imported.
func sources(pid int, program string, args []string) []string {
	name := temporarySuffix.ReplaceAllString(filepath.Base(program), "")
	i := slices.IndexFunc(languages, func(l language) bool { return l.program.MatchString(name) })
	if i < 0 || len(args) == 0 {
		return nil
	}
	s := search{language: languages[i], names: map[string]bool{"": true}}
	home := proc.WorkingDirectory(pid)
	script, module := s.entry(args, home)
	if script != "" {
		s.files = []string{script}
		home = filepath.Dir(script)
	}
	if s.imports == nil {
		return s.files
	}
	s.path = append(filepath.SplitList(proc.Variable(pid, s.variable)), home)
	for dir := home; s.suffix == ".js" && dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		s.path = append(s.path, dir+"/node_modules")
	}
	virtualEnv := filepath.Join(args[0], "../../lib/python3*/site-packages")
	for _, pattern := range append([]string{virtualEnv}, s.dirs...) {
		dirs, _ := filepath.Glob(pattern) // a malformed pattern matches nothing
		s.path = append(s.path, dirs...)
	}
	s.add(module)
	if s.suffix == ".py" {
		s.addApplication(strings.Fields(strings.Join(args, " ")), proc.WorkingDirectory(pid))
	}
	read := map[string]bool{}
	for i := 0; i < len(s.files); i++ {
		if file := s.files[i]; !read[file] { // a relative import may lead to a file of a whole module
			read[file] = true
			s.read(file)
		}
	}
	return s.files
}

// entry returns the script in a command line, and the name of the program's own module. A generated launcher
// may load the module that has its name without an import statement.
func (s *search) entry(args []string, dir string) (script, module string) {
	for i, arg := range args {
		if arg == "-m" && i+1 < len(args) {
			return "", pythonName.FindString(args[i+1])
		}
		if !filepath.IsAbs(arg) {
			arg = filepath.Join(dir, arg)
		}
		real, _ := filepath.EvalSymlinks(arg) // "" is no regular file
		if isRegular(real) && !s.program.MatchString(filepath.Base(real)) {
			return real, strings.ReplaceAll(filepath.Base(arg), "-", "_")
		}
	}
	return "", ""
}

// addApplication adds the modules that a command line names, as those of gunicorn, uvicorn and celery do.
func (s *search) addApplication(words []string, dir string) {
	for own := range strings.SplitSeq(".,"+recipe.Process{Args: words}.Flag("--pythonpath", "--app-dir"), ",") {
		if !filepath.IsAbs(own) {
			own = filepath.Join(dir, own)
		}
		s.path = append(s.path, own)
	}
	for _, word := range words {
		if m := application.FindStringSubmatch(word); m != nil {
			s.add(m[1])
		}
	}
}

// add adds the files of a module, from the first directory that has any.
func (s *search) add(name string) {
	if s.names[name] {
		return
	}
	s.names[name] = true
	known := len(s.files)
	path := s.path
	if filepath.IsAbs(name) {
		path = []string{filepath.Dir(name)}
		name = filepath.Base(name)
	}
	for _, dir := range path {
		base := filepath.Join(dir, name)
		if isRegular(base + s.suffix) {
			s.files = append(s.files, base+s.suffix)
		}
		if s.whole && dir != "/" { // "import sys" does not mean /sys
			filepath.WalkDir(base+"/", s.visit)
		}
		if len(s.files) > known {
			return
		}
	}
}

func (s *search) visit(file string, d fs.DirEntry, err error) error {
	s.entries++
	switch {
	case err != nil || s.entries > maxEntries:
		return fs.SkipAll
	case d.IsDir() && slices.Contains([]string{"__pycache__", "test", "tests"}, d.Name()):
		return fs.SkipDir
	case strings.HasSuffix(file, s.suffix) && isRegular(file):
		s.files = append(s.files, file)
	}
	return nil
}

// read adds the modules that a file imports.
func (s *search) read(file string) {
	f, err := os.OpenFile(file, os.O_RDONLY|syscall.O_NONBLOCK|syscall.O_NOCTTY, 0)
	if err != nil {
		return // an update may just have removed it
	}
	defer f.Close()
	for lines := bufio.NewScanner(io.LimitReader(f, int64(maxBytes-s.bytes))); lines.Scan(); {
		s.bytes += len(lines.Bytes()) + 1
		keyword, rest, _ := bytes.Cut(bytes.TrimSpace(lines.Bytes()), []byte(" "))
		for _, name := range s.imports(string(keyword), string(rest)) {
			if strings.HasPrefix(name, ".") {
				name = filepath.Join(filepath.Dir(file), name)
			}
			s.add(name)
		}
	}
}

// isRegular reports whether a file is a regular one with content. Those of /proc have no size.
func isRegular(file string) bool {
	info, err := os.Stat(file)
	return err == nil && info.Mode().IsRegular() && info.Size() > 0
}

// IsInterpreter reports whether a program only runs the code of others.
func IsInterpreter(program string) bool {
	name := filepath.Base(program)
	return name == "java" || name == "env" || slices.ContainsFunc(languages, func(l language) bool { return l.program.MatchString(name) })
}
