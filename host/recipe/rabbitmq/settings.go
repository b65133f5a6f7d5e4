package rabbitmq

import (
	"cmp"
	"fmt"
	"maps"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/theseusd/theseus/host/recipe/driver"
)

// home returns the directory of the node's cookie.
func home(in *driver.Instance) string {
	return cmp.Or(in.Process().Getenv("HOME"), in.Getenv("HOME"), "/var/lib/rabbitmq")
}

// config holds the values of files with lines such as "key = value # comment".
type config map[string]driver.Found

func (c config) parse(text, origin string) {
	for line := range strings.Lines(text) {
		line, _, _ = strings.Cut(line, "#")
		if key, value, found := strings.Cut(strings.TrimPrefix(line, "export "), "="); found {
			c[strings.TrimSpace(key)] = driver.Found{Value: strings.Trim(value, " \t\r\n\"'"), Origin: origin}
		}
	}
}

// read skips a file that it cannot read, as the node does.
func (c config) read(file string) {
	text, _ := os.ReadFile(file)
	c.parse(string(text), file)
}

// readConfig reads rabbitmq.conf and conf.d. It adds the variables NODE_IP_ADDRESS and NODE_PORT.
func readConfig(in *driver.Instance) config {
	p, env, c := in.Process(), config{}, config{}
	dir := "/etc/rabbitmq"
	if isServer(in.Next) { // the generic build keeps its configuration below its own directory
		env.read(filepath.Join(filepath.Dir(in.Next.Args[0]), "rabbitmq-defaults"))
		dir = strings.Replace(env["SYS_PREFIX"].Value, "${RABBITMQ_HOME}", filepath.Dir(filepath.Dir(in.Next.Args[0])), 1) + dir
	}
	env.read(cmp.Or(p.Getenv("RABBITMQ_CONF_ENV_FILE"), p.Getenv("CONF_ENV_FILE"), dir+"/rabbitmq-env.conf"))
	variable := func(name string) driver.Found {
		if value := p.Getenv("RABBITMQ_" + name); value != "" {
			return driver.Found{Value: value, Origin: "RABBITMQ_" + name + " of " + in.Unit}
		}
		return cmp.Or(env["RABBITMQ_"+name], env[name])
	}
	c.read(strings.TrimSuffix(in.Path(cmp.Or(variable("CONFIG_FILE").Value, dir+"/rabbitmq")), ".conf") + ".conf")
	more := in.Path(cmp.Or(variable("CONFIG_FILES").Value, dir+"/conf.d"))
	if info, err := os.Stat(more); err == nil && info.IsDir() {
		more += "/*.conf"
	}
	files, _ := filepath.Glob(more)
	for _, file := range files {
		c.read(file)
	}
	c["NODE_IP_ADDRESS"], c["NODE_PORT"] = variable("NODE_IP_ADDRESS"), variable("NODE_PORT")
	return c
}

// urls returns the listeners whose keys have a prefix.
func (c config) urls(prefix, scheme string) (all []driver.Found) {
	for _, key := range slices.Sorted(maps.Keys(c)) {
		if f := c[key]; strings.HasPrefix(key, prefix) {
			i := strings.LastIndex(f.Value, ":") // an IPv6 address has no brackets here
			f.Value = scheme + net.JoinHostPort(driver.Dialable(strings.Trim(f.Value[:max(i, 0)], "[]")), f.Value[i+1:])
			all = append(all, f)
		}
	}
	return all
}

// url returns a listener for AMQP, if possible one without TLS, which is cheaper for the node.
func (c config) url() driver.Found {
	first := func(prefix, scheme string) driver.Found { return cmp.Or(c.urls(prefix, scheme)...) }
	if host, port := c["NODE_IP_ADDRESS"], c["NODE_PORT"]; host.Value != "" || port.Value != "" {
		return driver.Found{Value: "amqp://" + net.JoinHostPort(driver.Dialable(host.Value), cmp.Or(port.Value, "5672")), Origin: cmp.Or(port.Origin, host.Origin)}
	} else if c["listeners.tcp"].Value == "none" {
		return first("listeners.ssl.", "amqps://")
	}
	return first("listeners.tcp.", "amqp://")
}

// listener says how to reach this host's node.
type listener struct {
	address         string
	secure, proxied bool
	tls             driver.TLSFiles
}

func readListener(in *driver.Instance) (listener, error) {
	c := readConfig(in)
	return c.listenerAt(in, in.Setting("URL", c.url(), driver.Default("amqp://127.0.0.1:5672")))
}

func (c config) listenerAt(in *driver.Instance, address string) (l listener, err error) {
	u, err := url.Parse(address)
	if err != nil || u.Port() == "" {
		return l, in.Using(fmt.Errorf("the listener is not known: set URL in %s to amqp://HOST:PORT or amqps://HOST:PORT", in.EnvFile()), "URL")
	}
	l = listener{address: u.Host, secure: u.Scheme == "amqps", proxied: c["proxy_protocol"].Value == "true"}
	if l.secure {
		var cert, key driver.Found
		if l.tls.Server = c["ssl_options.certfile"].Value; driver.SuitsClient(l.tls.Server) && c["ssl_options.password"].Value == "" {
			cert, key = c["ssl_options.certfile"], cmp.Or(c["ssl_options.keyfile"], c["ssl_options.certfile"])
		}
		l.tls.CA, l.tls.Cert, l.tls.Key = in.Setting("CA", c["ssl_options.cacertfile"]), in.Setting("CERT", cert), in.Setting("KEY", key)
	}
	return l, nil
}
