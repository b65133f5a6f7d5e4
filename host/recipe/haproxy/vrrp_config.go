package haproxy

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/theseusd/theseus/host/recipe/driver"
	"github.com/theseusd/theseus/internal/text/lazyregexp"
)

// vrrpConfig collects the addresses in keepalived's configuration.
type vrrpConfig struct {
	addresses, peers addressList

	host       string
	parameters map[string]string
	open       *addressList // the list that is being read
}

type addressList struct {
	found   []string
	unknown string // an entry that is no address
}

// choose returns the addresses of the env file, or else those found if none was missed.
func (l addressList) choose(in *driver.Instance, key, file string) ([]string, error) {
	if l.unknown != "" && in.Getenv(key) == "" {
		return nil, fmt.Errorf("%q in %s is not an address: list the addresses in %s in %s, with spaces between them", l.unknown, file, key, in.EnvFile())
	}
	all := strings.Fields(in.Setting(key, driver.Found{Value: strings.Join(l.found, " "), Origin: file}))
	for i, address := range all {
		all[i] = canonical(address)
	}
	return all, nil
}

const maxIncludeDepth = 20

var (
	condition  = lazyregexp.New(`^\s*@(\^?)(\S+)`) // the line is for one host, or with ^ for the others
	definition = lazyregexp.New(`^\s*\$(\w+)=(.*)`)
)

func (c *vrrpConfig) read(file string, depth int) error {
	text, err := os.ReadFile(file)
	if err != nil {
		return fmt.Errorf("read the configuration of keepalived: %w", err)
	} else if depth > maxIncludeDepth {
		return fmt.Errorf("%s includes itself", file)
	}
	for line := range strings.Lines(string(text)) {
		line = line[:strings.IndexAny(line+"#", "#!")]
		if m := condition.FindStringSubmatch(line); m != nil && (m[2] == c.host) == (m[1] == "^") {
			continue
		}
		line = condition.ReplaceAllString(line, "")
		if m := definition.FindStringSubmatch(line); m != nil {
			c.parameters[m[1]] = c.expand(strings.TrimSpace(m[2]), file)
			continue
		}
		words := strings.Fields(strings.NewReplacer("{", " ", "}", " } ").Replace(c.expand(line, file)))
		if len(words) != 2 || !strings.HasPrefix(words[0], "include") {
			c.add(words)
			continue
		}
		pattern := strings.Trim(words[1], `"`)
		if !filepath.IsAbs(pattern) {
			pattern = filepath.Join(filepath.Dir(file), pattern)
		}
		files, _ := filepath.Glob(pattern)
		for _, included := range files {
			if err := c.read(included, depth+1); err != nil {
				return err
			}
		}
	}
	return nil
}

func (c *vrrpConfig) expand(text, file string) string {
	c.parameters["_INSTANCE"], c.parameters["_PWD"] = c.host, filepath.Dir(file)
	return os.Expand(text, func(name string) string {
		if value, defined := c.parameters[name]; defined {
			return value
		}
		return "$" + name
	})
}

// add reads one line. An entry of a list begins with its address, and options follow.
func (c *vrrpConfig) add(words []string) {
	inEntry := false
	for _, word := range words {
		address, _, _ := strings.Cut(word, "/")
		switch ip := net.ParseIP(address); {
		case word == "virtual_ipaddress", word == "virtual_ipaddress_excluded":
			c.open = &c.addresses
		case word == "unicast_peer":
			c.open = &c.peers
		case word == "}":
			c.open, inEntry = nil, false
		case c.open == nil || inEntry:
		case ip == nil:
			c.open.unknown, inEntry = word, true
		default:
			if inEntry = true; !slices.Contains(c.open.found, ip.String()) {
				c.open.found = append(c.open.found, ip.String())
			}
		}
	}
}
