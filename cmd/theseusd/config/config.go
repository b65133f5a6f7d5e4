package config

import (
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/theseusd/theseus/internal/proxy"
	"github.com/theseusd/theseus/internal/text/textfile"
	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/staging"
)

// Config holds the daemon's settings. The order of precedence is flag, environment variable, file, default.
type Config struct {
	DataDir       string
	DataDirGiven  bool // DataDir is from a flag or the environment
	Listen        string
	RaftListen    string
	Advertise     string
	Guessed       bool // Advertise was guessed from the default route
	Name          string
	NameGuessed   bool // Name was not set, and defaults to the host name
	Join          string
	JoinToken     string
	JoinTokenFile string // read only when the member needs to join
	TrustedKeys   []string
	AllowUnsigned bool
	Observer      bool
	MaxVoters     int // 0 if there is no limit, or if the setting observer is given
	CLIPath       string
	APICert       string
	APIKey        string
	Restart       string // exec or exit
	Supervised    bool
	ServiceRoot   string
	DrainHook     string
	PostHook      string
	MetricsPublic bool
	TroubleGrace  time.Duration
	CORSOrigins   []string // "*" is all
	Proxies       proxy.Trusted
	Traces        Traces
	LogLevel      string
	LogFormat     string
}

// The ways in which an upgrade restarts the daemon.
const (
	restartExec = "exec"
	RestartExit = "exit"
)

// DefineFlags adds a flag for every setting.
func DefineFlags(f *pflag.FlagSet) {
	f.String("config", "", "YAML configuration file; its keys are the flag names (default "+defaultConfigFile+" if present)")
	f.String("data-dir", defaultDataDir(), "directory for this member's state")
	f.String("listen", ":8092", "listen address of the API")
	f.String("raft-listen", "", "listen address for traffic between members (default: the host of --listen, port 8093)")
	f.String("advertise", "", "host name or address at which other members and clients reach this one (default: the default route's address, else 127.0.0.1)")
	f.String("name", "", "name of this member (default: the host name at its first start)")
	f.String("join", "", "API URL of a member to join through, on the first start only")
	f.String("join-token", "", "join token, as printed by 'theseus system ha join-token'")
	f.String("join-token-file", "", "file with the join token")
	f.StringArray("trusted-key", nil, "minisign public key, or file with one, that may sign packages (repeatable)")
	f.Bool("observer", false, "join without a vote: replicate and serve, never lead; on the first start only")
	f.Uint8("max-voters", 0, "join as an observer if the cluster has this many voters, unless --observer is set to true or false; on the first start only (default: no limit)")
	f.Bool("allow-unsigned", false, "accept packages without a signature")
	f.String("api-cert", "", "TLS certificate of the API with its chain, PEM (default: issued by the cluster's CA)")
	f.String("api-key", "", "private key of --api-cert, PEM")
	f.String("cli-path", "", "theseus binary to upgrade together with this daemon (default: none)")
	f.String("restart", restartExec, "how an upgrade restarts this daemon: exec (in place), or exit (a supervisor must restart it)")
	f.Bool("supervised", false, "a supervisor restarts this daemon whenever it exits (default: detected for systemd, runit, s6 and daemontools)")
	f.String("drain-hook", "", "executable to run before this member is upgraded, while it still accepts new connections (default: none)")
	f.String("post-hook", "", "executable to run after this member was upgraded, even if the upgrade failed (default: none)")
	f.String("service-root", "", "prefix for all paths of adopted services, to run several members on one host (default: none)")
	f.Bool("metrics-public", false, "serve /metrics without authentication")
	f.String("trouble-grace", "2m", "how long a fault outside an upgrade must last before a notification, and be absent before it counts as resolved; the leader's value applies")
	f.StringArray("cors-origin", nil, "origin whose pages may use the API in a browser, as in https://tools.example.com; * allows reads from any origin (repeatable, default: none)")
	f.StringArray("trusted-proxy", nil, "address or network of a reverse proxy whose X-Forwarded-For header names the client (repeatable, default: none)")
	f.String("trace-endpoint", "", "OpenTelemetry collector to send traces to, by OTLP over HTTP, as in http://localhost:4318 (default: none)")
	f.Float64("trace-ratio", 1, "fraction of requests to trace, from 0 to 1; a traceparent header overrides it")
	f.String("log-level", "info", "debug, info, warn or error")
	f.String("log-format", "text", "text or json")
}

func defaultDataDir() string {
	if os.Geteuid() == 0 {
		return "/var/lib/theseus"
	}
	if state := os.Getenv("XDG_STATE_HOME"); state != "" {
		return filepath.Join(state, "theseus")
	}
	home, _ := os.UserHomeDir()
	return filepath.Join(home, ".local", "state", "theseus")
}

// Load fills unset flags from the environment, then from the file, and returns the configuration.
func Load(f *pflag.FlagSet, env func(string) (string, bool)) (Config, error) {
	if err := fromEnvironment(f, env); err != nil {
		return Config{}, err
	}
	dataDirGiven := f.Changed("data-dir")
	if err := fromFile(f); err != nil {
		return Config{}, err
	}
	get := func(name string) string { s, _ := f.GetString(name); return s }
	c := Config{
		DataDir: get("data-dir"), Listen: get("listen"), RaftListen: get("raft-listen"),
		Advertise: get("advertise"), Name: get("name"), Join: get("join"), JoinToken: get("join-token"),
		JoinTokenFile: get("join-token-file"), CLIPath: get("cli-path"), APICert: get("api-cert"), APIKey: get("api-key"), Restart: get("restart"), DrainHook: get("drain-hook"), PostHook: get("post-hook"),
		ServiceRoot: get("service-root"), LogLevel: get("log-level"), LogFormat: get("log-format"),
	}
	c.DataDirGiven = dataDirGiven
	c.TrustedKeys, _ = f.GetStringArray("trusted-key")
	c.AllowUnsigned, _ = f.GetBool("allow-unsigned")
	c.Observer, _ = f.GetBool("observer")
	if limit, _ := f.GetUint8("max-voters"); !f.Changed("observer") {
		c.MaxVoters = int(limit)
	}
	c.Supervised, _ = f.GetBool("supervised")
	c.CORSOrigins, _ = f.GetStringArray("cors-origin")
	c.MetricsPublic, _ = f.GetBool("metrics-public")
	ratio, _ := f.GetFloat64("trace-ratio")
	var err error
	proxies, _ := f.GetStringArray("trusted-proxy")
	if c.Proxies, err = proxy.Parse(proxies); err != nil {
		return c, fmt.Errorf("--trusted-proxy %w", err)
	}
	if c.TroubleGrace, err = timetext.Duration(get("trouble-grace")); err != nil || c.TroubleGrace < time.Second || c.TroubleGrace > 24*time.Hour {
		return c, fmt.Errorf("--trouble-grace %q: expected a duration from 1s to 24h, such as 2m", get("trouble-grace"))
	}
	if c.Traces, err = readTraces(get("trace-endpoint"), ratio, env); err != nil {
		return c, err
	}
	return c, c.complete()
}

func envName(flag string) string {
	return "THESEUS_" + strings.ToUpper(strings.ReplaceAll(flag, "-", "_"))
}

func fromEnvironment(f *pflag.FlagSet, env func(string) (string, bool)) (err error) {
	f.VisitAll(func(flag *pflag.Flag) {
		value, there := env(envName(flag.Name))
		if err != nil || flag.Changed || !there || flag.Name == "version" {
			return
		}
		for _, one := range split(flag, value) {
			if e := set(f, flag, one); e != nil && err == nil {
				err = fmt.Errorf("read %s: %w", envName(flag.Name), e)
			}
		}
	})
	return err
}

// split cuts the value of a repeatable flag at commas.
func split(flag *pflag.Flag, value string) []string {
	if flag.Value.Type() == "stringArray" {
		return strings.Split(value, ",")
	}
	return []string{value}
}

// complete validates the settings and fills in derived defaults.
func (c *Config) complete() (err error) {
	if err := c.expandHomes(); err != nil {
		return err
	}
	if err := checkDataDir(c.DataDir); err != nil {
		return err
	}
	if c.DataDir, err = filepath.Abs(c.DataDir); err != nil {
		return fmt.Errorf("find the data directory: %w", err)
	}
	for what, path := range map[string]*string{"the CLI": &c.CLIPath, "the drain hook": &c.DrainHook, "the post hook": &c.PostHook,
		"the service root": &c.ServiceRoot, "the join token": &c.JoinTokenFile, "the certificate of the API": &c.APICert, "the key of the API": &c.APIKey} {
		if err := makeAbsolute(path); err != nil {
			return fmt.Errorf("find %s: %w", what, err)
		}
	}
	if c.Restart != restartExec && c.Restart != RestartExit {
		return fmt.Errorf("--restart %q: expected %s or %s", c.Restart, restartExec, RestartExit)
	}
	if err := c.checkLog(); err != nil {
		return err
	}
	if c.NameGuessed = c.Name == ""; c.NameGuessed {
		if c.Name, err = os.Hostname(); err != nil {
			return fmt.Errorf("find the host name; set --name: %w", err)
		}
	}
	host, _, err := net.SplitHostPort(c.Listen)
	if err != nil {
		return fmt.Errorf("--listen %q: %w", c.Listen, err)
	}
	if c.RaftListen == "" {
		c.RaftListen = net.JoinHostPort(host, "8093")
	}
	if _, _, err := net.SplitHostPort(c.RaftListen); err != nil {
		return fmt.Errorf("--raft-listen %q: %w", c.RaftListen, err)
	}
	c.JoinToken = strings.TrimSpace(c.JoinToken)
	if c.Advertise == "" {
		c.Advertise, c.Guessed = advertised(host)
	}
	return errors.Join(c.checkAdvertise(), c.checkCertificate(), c.checkOrigins())
}

// checkAdvertise strips the brackets from an IPv6 address.
func (c *Config) checkAdvertise() error {
	host, bracket := strings.CutPrefix(c.Advertise, "[")
	if bracket {
		host, bracket = strings.CutSuffix(host, "]")
		if ip, err := netip.ParseAddr(host); !bracket || err != nil || !ip.Is6() {
			return fmt.Errorf("--advertise %q: expected an IPv6 address in brackets, and no port", c.Advertise)
		}
		c.Advertise = host
	}
	if _, err := netip.ParseAddr(host); err != nil && strings.Contains(host, ":") {
		return fmt.Errorf("--advertise %q: expected a host name or an address, without a port", c.Advertise)
	}
	if err := model.CheckMemberName(host); err != nil {
		return fmt.Errorf("--advertise %w; write an international host name in its xn-- form", err)
	}
	return nil
}

// makeAbsolute makes a non-empty path absolute.
func makeAbsolute(path *string) (err error) {
	if *path != "" {
		*path, err = filepath.Abs(*path)
	}
	return err
}

// Trust returns the policy for package signatures.
func (c Config) Trust() (staging.Trust, error) {
	return staging.LoadTrust(c.TrustedKeys, c.AllowUnsigned)
}

// ReadToken reads the file with the join token, if there is one.
func (c *Config) ReadToken() error {
	if c.JoinTokenFile == "" {
		return nil
	}
	raw, err := textfile.ReadArmored(c.JoinTokenFile)
	if err != nil {
		return fmt.Errorf("read the join token: %w", err)
	}
	c.JoinToken = strings.TrimSpace(string(raw))
	return nil
}

// Read parses a daemon's command line as a real start would.
func Read(args []string) (Config, error) {
	f := pflag.NewFlagSet("theseusd", pflag.ContinueOnError)
	f.SetOutput(io.Discard)
	DefineFlags(f)
	if err := f.Parse(args); err != nil {
		return Config{}, err
	}
	c, err := Load(f, os.LookupEnv)
	if err == nil {
		_, err = c.Trust()
	}
	return c, err
}
