package redis

import (
	"cmp"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/theseusd/theseus/host/recipe"
	"github.com/theseusd/theseus/host/recipe/driver"
	"github.com/theseusd/theseus/internal/lists"
	"github.com/theseusd/theseus/internal/text/lazyregexp"
)

// kind holds the keys of the env file and the defaults in which a data server and a Sentinel differ.
type kind struct {
	title, name                             string
	conf, host, port, user, password        string // keys
	defaultConf, defaultPort, debianProgram string
}

var (
	serverKind = kind{"Redis", "server", "REDIS_CONF", "REDIS_HOST", "REDIS_PORT", "REDIS_USER", "REDISCLI_AUTH",
		"/etc/redis/redis.conf", "6379", "/usr/bin/redis-server"}
	sentinelKind = kind{"Sentinel", "sentinel", "SENTINEL_CONF", "SENTINEL_HOST", "SENTINEL_PORT", "SENTINEL_USER", "SENTINEL_PASSWORD",
		"/etc/redis/sentinel.conf", "26379", "/usr/bin/redis-sentinel"}
)

var programName = lazyregexp.New(`^(?:redis|valkey)-(server|sentinel)$`)

// starts reports whether a unit starts a server of this kind. The running process has overwritten its arguments.
func (k kind) starts(l recipe.Launch) bool {
	if len(l.Next.Args) == 0 {
		return false
	}
	m := programName.FindStringSubmatch(filepath.Base(l.Next.Args[0]))
	return m != nil && (m[1] == sentinelKind.name || slices.Contains(l.Next.Args, "--sentinel")) == (k == sentinelKind)
}

// adapt puts the unit's program in place of Debian's.
func (k kind) adapt(recipe string, l recipe.Launch) string {
	if !k.starts(l) || !filepath.IsAbs(l.Next.Args[0]) || strings.HasPrefix(l.Next.Args[0], "/usr/bin/redis-") {
		return recipe
	}
	lines := regexp.MustCompile(k.debianProgram + `: .*(\n */usr/bin/redis-cli: .*)?`)
	return lines.ReplaceAllLiteralString(recipe, l.Next.Args[0]+": dist/"+filepath.Base(l.Next.Args[0]))
}

// ownConfig reads the configuration of the unit's server. A file that cannot be read is an error only if the port
// is unknown without it: the default port may be another instance's.
func (k kind) ownConfig(in *driver.Instance) (*config, error) {
	c := &config{dir: cmp.Or(in.Next.Dir, "/")}
	var args []string
	named := driver.Default(k.defaultConf)
	if k.starts(in.Launch) {
		args, named = lists.Without(in.Next.Args[1:], func(arg string) bool { return arg == "--sentinel" }), driver.Found{}
		if len(args) > 0 && !strings.HasPrefix(args[0], "-") {
			named = driver.Found{Value: c.path(args[0]), Origin: in.Unit}
		}
	}
	if c.file = in.Setting(k.conf, named); c.file != "" {
		if err := c.read(c.file, 0); err != nil && in.Getenv(k.port) == "" && (args != nil || c.file != k.defaultConf) {
			return nil, in.Using(fmt.Errorf("read the configuration: %w: make it readable, or set %s in %s", err, k.conf, in.EnvFile()), k.conf)
		}
	}
	return c, c.readOptions(args, in.Unit)
}

// sentinelConfigs returns the configurations that the Sentinel of a data server may have, those that a Sentinel
// has written first. It returns an empty one if there is none.
func sentinelConfigs(in *driver.Instance, server *config) (all []*config, err error) {
	if file := in.Getenv(sentinelKind.conf); file != "" {
		c := &config{file: file, dir: "/"}
		return []*config{c}, c.read(file, 0)
	}
	files, _ := filepath.Glob(filepath.Join(filepath.Dir(server.file), "*.conf"))
	for _, file := range files {
		if c := (&config{file: file, dir: "/"}); c.read(file, 0) == nil && c.get("sentinel monitor").Value != "" {
			all = append(all, c)
		}
	}
	slices.SortStableFunc(all, func(a, b *config) int { return len(b.all("sentinel myid")) - len(a.all("sentinel myid")) })
	if len(all) == 0 {
		all = append(all, &config{})
	}
	return all, nil
}

// cliOptions are the options of redis-cli that CLI_OPTIONS may have.
type cliOptions struct {
	tls                                       bool
	ca, caDir, cert, key, sni, user, password string
}

func parseCLIOptions(text string) (o cliOptions, err error) {
	flags := pflag.NewFlagSet("", pflag.ContinueOnError)
	flags.SetOutput(io.Discard)
	flags.BoolVar(&o.tls, "tls", false, "")
	for name, value := range map[string]*string{"cacert": &o.ca, "cacertdir": &o.caDir, "cert": &o.cert, "key": &o.key, "sni": &o.sni, "user": &o.user} {
		flags.StringVar(value, name, "", "")
	}
	flags.StringVarP(&o.password, "pass", "a", "", "")
	flags.Bool("no-auth-warning", false, "")
	flags.Bool("insecure", false, "") // certificates are verified all the same
	return o, flags.Parse(strings.Fields(text))
}

// endpoint says how to reach a server.
type endpoint struct {
	network, address string
	secure           bool
	securePeers      bool // the addresses that Sentinel reports are those of TLS ports
	tls              driver.TLSFiles
	serverName       string
	user, password   string
}

// endpoint returns that of the server with a configuration.
func (k kind) endpoint(in *driver.Instance, c *config) (e endpoint, err error) {
	o, err := parseCLIOptions(in.Getenv("CLI_OPTIONS"))
	if err != nil {
		return e, fmt.Errorf("CLI_OPTIONS in %s: %w: remove it", in.EnvFile(), err)
	}
	option := func(value string) driver.Found { return driver.Found{Value: value, Origin: "CLI_OPTIONS"} }

	bind, port, tlsPort := c.get("bind"), cmp.Or(c.get("port"), driver.Default(k.defaultPort)), c.get("tls-port")
	if first, _, _ := strings.Cut(bind.Value, " "); first != "" {
		bind.Value = driver.Dialable(strings.TrimPrefix(first, "-"))
	}
	if hasTLS := cmp.Or(tlsPort.Value, "0") != "0"; hasTLS && (o.tls || port.Value == "0") {
		port = tlsPort
	}
	number := in.Setting(k.port, port)
	e.network, e.address = "tcp", net.JoinHostPort(in.Setting(k.host, bind, driver.Default("127.0.0.1")), number)
	if number == "0" {
		e.network, e.address = "unix", c.getPath("unixsocket").Value
	}
	e.secure = number != "0" && (o.tls || number == tlsPort.Value)
	e.securePeers = o.tls || strings.EqualFold(c.get("tls-replication").Value, "yes")

	e.serverName = o.sni
	e.tls = driver.TLSFiles{CA: cmp.Or(o.ca, c.getPath("tls-ca-cert-file").Value), Cert: o.cert, Key: o.key, Server: c.getPath("tls-cert-file").Value, AnyName: true}
	for _, prefix := range []string{"tls-client-", "tls-"} {
		if e.tls.Cert == "" && !strings.EqualFold(c.get("tls-auth-clients").Value, "no") {
			e.tls.Cert, e.tls.Key = c.getPath(prefix+"cert-file").Value, c.getPath(prefix+"key-file").Value
		}
	}
	if dir := cmp.Or(o.caDir, c.getPath("tls-ca-cert-dir").Value); dir != "" {
		err = os.Setenv("SSL_CERT_DIR", dir)
	}

	found := login{}
	if in.Getenv(k.password) == "" && o.password == "" {
		found = c.findLogin(cmp.Or(in.Getenv(k.user), o.user))
	}
	passwords := []driver.Found{option(o.password), {Value: found.password, Origin: found.origin}}
	if k == sentinelKind && in.Getenv("THESEUS_SERVICE") == "redis-sentinel" {
		passwords = append(passwords, driver.Found{Value: in.Getenv(serverKind.password), Origin: serverKind.password})
	}
	if found.user == defaultUser {
		found.user = ""
	}
	e.user = in.Setting(k.user, option(o.user), driver.Found{Value: found.user, Origin: found.origin})
	e.password = in.Secret(k.password, passwords...)
	return e, err
}
