package nats

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net"
	"os"
	"path"
	"strings"

	"github.com/nats-io/nats-server/v2/conf"

	"github.com/theseusd/theseus/host/recipe/driver"
)

var configFlags = []string{"-c", "--c", "-config", "--config"}

// scalar is a value that the configuration may give as a string or as a number.
type scalar string

func (s *scalar) UnmarshalJSON(raw []byte) error {
	if json.Unmarshal(raw, (*string)(s)) != nil {
		*s = scalar(raw)
	}
	return nil
}

// config is the part of the server's configuration that says how to reach it, and to which cluster it belongs.
type config struct {
	Listen, Host, Net, Port, HTTP, HTTPS scalar

	HTTPPort    scalar `json:"http_port"`
	MonitorPort scalar `json:"monitor_port"`
	HTTPSPort   scalar `json:"https_port"`
	BasePath    string `json:"http_base_path"`
	TLS         struct {
		CA   string `json:"ca_file"`
		Cert string `json:"cert_file"`
		Key  string `json:"key_file"`
	}
	SystemAccount string          `json:"system_account"`
	Accounts      json.RawMessage // a map, or a list of names

	Cluster         struct{ Name scalar }
	Gateway         json.RawMessage
	Leaf, LeafNodes struct{ Remotes json.RawMessage }
}

// readConfig parses a file as the server does, with its includes, and with the variables of env.
func readConfig(file string, env []string) (c config, err error) {
	defer setEnviron(os.Environ())
	setEnviron(env) // the parser reads no other environment than that of this process
	tree, err := conf.ParseFile(file)
	if err != nil {
		return c, err
	}
	text, err := json.Marshal(tree)
	if err != nil {
		return c, err
	}
	return c, json.Unmarshal(text, &c)
}

func setEnviron(env []string) {
	os.Clearenv()
	for _, pair := range env {
		key, value, _ := strings.Cut(pair, "=")
		os.Setenv(key, value) // fails only for an empty key
	}
}

// monitorURL returns the URL of the monitoring endpoints, or "" if they are off. flag looks up the server's flags.
func (c config) monitorURL(flag func(names ...string) string) string {
	scheme, listen := "http", cmp.Or(flag("-m", "--http_port", "-http_port"), string(cmp.Or(c.HTTP, c.HTTPPort, c.MonitorPort)))
	if listen == "" {
		scheme, listen = "https", cmp.Or(flag("-ms", "--https_port", "-https_port"), string(cmp.Or(c.HTTPS, c.HTTPSPort)))
	}
	if listen == "" {
		return ""
	}
	host, port, err := net.SplitHostPort(listen)
	if err != nil {
		port = listen
	}
	clientHost, _, _ := net.SplitHostPort(string(c.Listen))
	host = cmp.Or(host, flag(hostFlags...), clientHost, string(cmp.Or(c.Host, c.Net)))
	return scheme + "://" + net.JoinHostPort(driver.Dialable(host), port) + strings.TrimSuffix(path.Join("/", c.BasePath), "/")
}

// systemUser returns a user of the system account whose password is not hashed.
func (c config) systemUser() (user, password string) {
	var accounts map[string]struct {
		Users []struct{ User, Username, Pass, Password string }
	}
	json.Unmarshal(c.Accounts, &accounts) // an account in another form has no such user
	for _, u := range accounts[cmp.Or(c.SystemAccount, "$SYS")].Users {
		if password := cmp.Or(u.Password, u.Pass); password != "" && !strings.HasPrefix(password, "$2") {
			return cmp.Or(u.User, u.Username), password
		}
	}
	return "", ""
}

// settings say how to reach this host's server.
type settings struct {
	monitor               string // "" if the server has no monitoring port
	clientAddress         string
	tls                   driver.TLSFiles
	user, password, creds string // of the system account
	clusterName           string // "" if the servers make one up
	linked                bool   // the server connects to other clusters
}

func readSettings(in *driver.Instance) (s settings, err error) {
	p, c := in.Process(), config{}
	file := in.Path(p.Flag(configFlags...))
	if file != "" {
		if c, err = readConfig(file, p.Env); err != nil {
			return s, fmt.Errorf("read the configuration %s: %w", file, err)
		}
	}
	found := func(value string) driver.Found { return driver.Found{Value: value, Origin: cmp.Or(file, in.Unit)} }
	s.monitor = strings.TrimSuffix(in.Setting("MONITOR_URL", found(c.monitorURL(p.Flag))), "/")
	s.clientAddress = c.clientAddress(p.Flag)
	s.clusterName = cmp.Or(p.Flag("--cluster_name", "-cluster_name"), string(c.Cluster.Name))
	s.linked = c.Gateway != nil || c.Leaf.Remotes != nil || c.LeafNodes.Remotes != nil
	s.tls.Server = in.Path(cmp.Or(p.Flag("--tlscert", "-tlscert"), c.TLS.Cert))
	var cert, key string
	if driver.SuitsClient(s.tls.Server) {
		cert, key = s.tls.Server, in.Path(cmp.Or(p.Flag("--tlskey", "-tlskey"), c.TLS.Key))
	}
	s.tls.CA = in.Setting("NATS_CA", found(in.Path(cmp.Or(p.Flag("--tlscacert", "-tlscacert"), c.TLS.CA))))
	s.tls.Cert, s.tls.Key = in.Setting("NATS_CERT", found(cert)), in.Setting("NATS_KEY", found(key))
	user, password := c.systemUser()
	s.user, s.password, s.creds = in.Setting("NATS_USER", found(user)), in.Secret("NATS_PASSWORD", found(password)), in.Setting("NATS_CREDS")
	return s, nil
}
