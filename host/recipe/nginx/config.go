package nginx

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/theseusd/theseus/host/recipe/driver"
	"github.com/theseusd/theseus/internal/text/lazyregexp"
)

// directive is a statement of the configuration, with its block if it has one.
type directive struct {
	name  string
	args  []string
	block block
	file  string
}

type block []directive

// token matches a comment, a quoted string, a delimiter or a word. A word may hold ${name}.
var token = lazyregexp.New(`(?s)#[^\n]*|"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'|[;{}]|(?:\$\{\w+\}|\\.|[^\s;{}])(?:\$\{\w+\}|\\.|[^\s;{])*`)

const maxIncludeDepth = 20

// readConfig reads a file with those that it includes. Relative paths begin at dir. It does not validate: that is for nginx -t.
func readConfig(file, dir string, depth int) (block, error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	} else if depth > maxIncludeDepth {
		return nil, fmt.Errorf("%s includes itself", file)
	}
	open, words := []directive{{}}, []string(nil)
	for _, t := range token.FindAllString(string(text), -1) {
		last := len(open) - 1
		switch {
		case t[0] == '#':
		case t == "}" && last > 0:
			open[last-1].block, open, words = append(open[last-1].block, open[last]), open[:last], nil
		case t == "{":
			words = append(words, "")
			open, words = append(open, directive{name: words[0], args: words[1:max(len(words)-1, 1)], file: file}), nil
		case t == ";" && len(words) == 2 && words[0] == "include":
			included, err := readIncluded(words[1], dir, depth)
			if err != nil {
				return nil, err
			}
			open[last].block, words = append(open[last].block, included...), nil
		case t == ";" && len(words) > 0:
			open[last].block, words = append(open[last].block, directive{name: words[0], args: words[1:], file: file}), nil
		case t != ";":
			words = append(words, strings.Trim(t, `"'`))
		}
	}
	return open[0].block, nil
}

func readIncluded(pattern, dir string, depth int) (all block, err error) {
	if !filepath.IsAbs(pattern) {
		pattern = filepath.Join(dir, pattern)
	}
	files, _ := filepath.Glob(pattern)
	for _, file := range files {
		b, failure := readConfig(file, dir, depth+1)
		all, err = append(all, b...), errors.Join(err, failure)
	}
	return all, err
}

// find returns the directives at a path of names, such as "http", "server".
func (b block) find(path ...string) (found block) {
	for _, d := range b {
		if d.name == path[0] && len(path) == 1 {
			found = append(found, d)
		} else if d.name == path[0] {
			found = append(found, d.block.find(path[1:]...)...)
		}
	}
	return found
}

// first returns the first argument of the first directive with a name.
func (b block) first(name string) driver.Found {
	for _, d := range b.find(name) {
		if len(d.args) > 0 {
			return driver.Found{Value: d.args[0], Origin: d.file}
		}
	}
	return driver.Found{}
}

// site is an address on which nginx listens.
type site struct {
	scheme, address string // the scheme is tcp if the address does not speak plain HTTP or HTTPS
	name            string // a server_name, or ""
	path            string
	drainFile       string // if it exists, path answers 503
	file            string

	kind    string // http, stream or mail
	server  block
	options []string // the arguments of listen
}

func (s site) String() string { return s.scheme + "://" + s.address + s.path }

const defaultDrainFile = "/var/lib/nginx/drained"

// sites returns the TCP listeners. Those with a location for the balancer come first, and those without HTTP last.
func (b block) sites() (all []site) {
	for _, kind := range []string{"http", "stream", "mail"} {
		for _, server := range b.find(kind, "server") {
			s := site{path: "/", file: server.file, kind: kind, server: server.block}
			if name := server.block.first("server_name").Value; name != "_" && !strings.ContainsAny(name, "*~$") {
				s.name = strings.TrimPrefix(name, ".")
			}
			if path, file := readiness(server); file != "" {
				s.path, s.drainFile = path, file
			}
			listens := server.block.find("listen")
			if len(listens) == 0 {
				listens = block{{args: []string{"80"}}}
			}
			for _, l := range listens {
				s.options = l.args
				if s.scheme, s.address = listener(kind, l.args); s.address != "" {
					all = append(all, s)
				}
			}
		}
	}
	order := func(s site) int { return slices.Index([]bool{s.scheme == "tcp", s.drainFile == "", true}, true) }
	slices.SortStableFunc(all, func(a, b site) int { return order(b) - order(a) })
	return all
}

// readiness returns a location that answers with an error while a file exists. A maintenance page is written in
// the same way, so only an exact location other than / counts, or one with the recipe's file.
func readiness(server directive) (path, file string) {
	for _, l := range server.block.find("location") {
		for _, test := range l.block.find("if") {
			condition := strings.Fields(strings.Trim(strings.Join(test.args, " "), "()"))
			if len(l.args) == 0 || len(condition) != 2 || condition[0] != "-f" && condition[0] != "-e" {
				continue
			}
			path, file = l.args[len(l.args)-1], condition[1]
			exact := l.args[0] == "=" && path != "/" && filepath.IsAbs(file) && !strings.Contains(file, "$")
			if (exact || file == defaultDrainFile) && strings.HasPrefix(path, "/") && strings.HasPrefix(test.block.first("return").Value, "5") {
				return path, file
			}
		}
	}
	return "", ""
}

// listener reads the arguments of listen. The address is "" unless it is one of TCP.
func listener(kind string, args []string) (scheme, address string) {
	if len(args) == 0 || strings.HasPrefix(args[0], "unix:") || slices.Contains(args, "udp") || slices.Contains(args, "quic") {
		return "", ""
	}
	host, port, err := net.SplitHostPort(args[0])
	if _, notPort := strconv.Atoi(args[0]); notPort == nil {
		port = args[0]
	} else if err != nil {
		host = strings.Trim(args[0], "[]")
	}
	switch scheme = "http"; {
	case kind != "http", slices.Contains(args, "proxy_protocol"), slices.Contains(args, "http2") && !slices.Contains(args, "ssl"):
		scheme = "tcp"
	case slices.Contains(args, "ssl"):
		scheme = "https"
	}
	return scheme, net.JoinHostPort(driver.Dialable(host), cmp.Or(port, "80"))
}
