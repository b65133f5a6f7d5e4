package haproxy

import (
	"cmp"
	"slices"
	"strings"
)

// section is a section of the configuration. Each line has at least three words, which may be empty.
type section struct {
	kind, name string
	mode       string // "" is tcp
	lines      [][]string
	defaults   [][]string // the lines of its section defaults
}

var sectionKinds = strings.Fields("global defaults frontend listen backend peers log-forward resolvers ring userlist cache program mailers")

// addLine adds a line to the last section, or begins a new one with the mode of its defaults.
func (c *config) addLine(words []string) {
	if slices.Contains(sectionKinds, words[0]) {
		s := section{kind: words[0], name: words[1]}
		for _, earlier := range c.sections {
			named := words[2] == "from" && words[3] == earlier.name
			implied := words[2] != "from" && s.kind != "defaults"
			if earlier.kind == "defaults" && (named || implied) {
				s.mode = earlier.mode
				s.defaults = slices.Concat(earlier.defaults, earlier.lines)
			}
		}
		c.sections = append(c.sections, s)
		return
	}
	if len(c.sections) == 0 {
		return
	}
	last := &c.sections[len(c.sections)-1]
	last.lines = append(last.lines, words)
	if words[0] == "mode" {
		last.mode = words[1]
	}
}

func (s section) takesClients() bool { return s.kind == "frontend" || s.kind == "listen" }

// all returns the lines that begin with a keyword.
func (s section) all(keyword string) (lines [][]string) {
	for _, words := range s.lines {
		if words[0] == keyword {
			lines = append(lines, words)
		}
	}
	return lines
}

// bindsOnly reports whether each TCP listener of a section has one of some addresses.
func (s section) bindsOnly(addresses []string) bool {
	for _, words := range s.all("bind") {
		if slices.ContainsFunc(parseBinds(words), func(b bind) bool { return !slices.Contains(addresses, b.host) }) {
			return false
		}
	}
	return true
}

// path returns a page that a section answers: that of its statistics if it has no back end, or else the root.
func (s section) path() string {
	if len(s.all("server"))+len(s.all("default_backend")) > 0 {
		return "/"
	}
	for _, words := range s.all("stats") {
		if words[1] == "uri" {
			return words[2]
		}
	}
	return "/"
}

// backEndOf returns the section that gets a front end's clients by default.
func (c config) backEndOf(front section) section {
	var name string
	for _, words := range front.all("default_backend") {
		name = words[1]
	}
	for _, s := range c.sections {
		if s.name == cmp.Or(name, front.name) && (s.kind == "backend" || s.kind == "listen") {
			return s
		}
	}
	return section{}
}
