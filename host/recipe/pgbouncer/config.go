package pgbouncer

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/theseusd/theseus/host/recipe/driver"
)

// config is pgbouncer.ini with its included files.
type config struct {
	file     string
	settings map[string]driver.Found // those of the section pgbouncer
	unlogged []string                // all lines, with blanks for the settings that name a log
	section  string                  // of the last line
}

// configArgument returns the only argument of pgbouncer that is no option.
func configArgument(args []string) string {
	for i := 1; i < len(args); i++ {
		if !strings.HasPrefix(args[i], "-") && args[i-1] != "-u" && args[i-1] != "--user" {
			return args[i]
		}
	}
	return ""
}

func readConfig(in *driver.Instance) (*config, error) {
	named := driver.Found{Value: in.Path(configArgument(commandLine(in.Launch))), Origin: in.Unit}
	c := &config{settings: map[string]driver.Found{}}
	c.file = in.Setting("PGBOUNCER_INI", named, driver.Default("/etc/pgbouncer/pgbouncer.ini"))
	if err := c.read(in, c.file, 0); err != nil {
		return nil, in.Using(fmt.Errorf("read the configuration: %w: correct it, or set PGBOUNCER_INI in %s", err, in.EnvFile()), "PGBOUNCER_INI")
	}
	return c, nil
}

const maxIncludeDepth = 10

func (c *config) read(in *driver.Instance, file string, depth int) error {
	if depth > maxIncludeDepth {
		return fmt.Errorf("%s includes itself", file)
	}
	text, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	for line := range strings.Lines(string(text)) {
		line = strings.TrimSpace(line)
		if included, found := strings.CutPrefix(line, "%include"); found {
			if err := c.read(in, in.Path(strings.TrimSpace(included)), depth+1); err != nil {
				return err
			}
			continue
		}
		key, value, isSetting := strings.Cut(line, "=")
		key = strings.TrimSpace(key)
		switch {
		case strings.HasPrefix(line, "["):
			c.section, _, _ = strings.Cut(line[1:], "]")
		case c.section != "pgbouncer" || !isSetting:
		case key == "logfile" || key == "syslog":
			line = ""
		default:
			c.settings[key] = driver.Found{Value: strings.TrimSpace(value), Origin: file}
		}
		c.unlogged = append(c.unlogged, line)
	}
	return nil
}

// listener prefers TCP, because pgbouncer also runs if it could open only its Unix socket. With so_reuseport another
// process may answer at that port.
func (c *config) listener(in *driver.Instance) (host, port string) {
	found := c.socketDir(in)
	tcp := c.settings["listen_addr"]
	hosts := strings.Fields(strings.ReplaceAll(tcp.Value, ",", " "))
	if len(hosts) > 0 && (found.Value == "" || slices.Contains([]string{"", "0"}, c.settings["so_reuseport"].Value)) {
		found = driver.Found{Value: driver.Dialable(hosts[0]), Origin: tcp.Origin}
	}
	return in.Setting("PGHOST", found), in.Setting("PGPORT", c.settings["listen_port"], driver.Default("6432"))
}

// socketDir returns the directory of the Unix socket, or "" if the file system has none.
func (c *config) socketDir(in *driver.Instance) driver.Found {
	dir := cmp.Or(c.settings["unix_socket_dir"], driver.Default("/tmp"))
	if strings.HasPrefix(dir.Value, "@") {
		return driver.Found{}
	}
	dir.Value = in.Path(dir.Value)
	return dir
}
