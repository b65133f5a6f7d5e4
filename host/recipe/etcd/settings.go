package etcd

import (
	"cmp"
	"fmt"
	"net"
	"net/url"
	"os"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/theseusd/theseus/host/recipe"
	"github.com/theseusd/theseus/host/recipe/driver"
)

// options looks up an option of etcd by the name of its flag.
type options func(flag string) driver.Found

// readOptions reads a process's options as etcd does: from its configuration file if it has one, and otherwise
// from its flags and its environment.
func readOptions(in *driver.Instance, p recipe.Process) (options, error) {
	unit := cmp.Or(in.Unit, "etcd")
	given := func(flag string) driver.Found {
		if value := p.Flag("--"+flag, "-"+flag); value != "" && !strings.HasPrefix(value, "-") {
			return driver.Found{Value: value, Origin: "--" + flag + " of " + unit}
		}
		for _, arg := range p.Args {
			if arg == "--"+flag || arg == "-"+flag {
				return driver.Found{Value: "true", Origin: "--" + flag + " of " + unit}
			}
		}
		key := "ETCD_" + strings.ToUpper(strings.ReplaceAll(flag, "-", "_"))
		return driver.Found{Value: p.Getenv(key), Origin: key + " of " + unit}
	}
	file := in.Path(given("config-file").Value)
	if file == "" {
		return given, nil
	}
	var config struct {
		Client map[string]yaml.Node `yaml:"client-transport-security"`
		Peer   map[string]yaml.Node `yaml:"peer-transport-security"`
		Others map[string]yaml.Node `yaml:",inline"`
	}
	text, err := os.ReadFile(file)
	if err == nil {
		err = yaml.Unmarshal(text, &config)
	}
	if err != nil {
		return nil, fmt.Errorf("read the configuration of %s, %s: %w", unit, file, err)
	}
	return func(flag string) driver.Found {
		value := cmp.Or(config.Others[flag].Value, config.Client[flag].Value)
		if key, found := strings.CutPrefix(flag, "peer-"); found {
			value = config.Peer[key].Value
		}
		return driver.Found{Value: value, Origin: file}
	}, nil
}

// settings say how to reach the members.
type settings struct {
	url              string // of this host's member
	metricsURL       string
	tls              driver.TLSFiles
	wantsCertificate bool // etcd asks for one whenever it has a CA
	user, password   string
}

var (
	connectionKeys = []string{"URL", "ETCDCTL_CACERT", "ETCDCTL_CERT"}
	loginKeys      = []string{"ETCDCTL_USER", "ETCDCTL_PASSWORD", "ETCDCTL_CERT"}
)

func readSettings(in *driver.Instance) (s settings, err error) {
	option, err := readOptions(in, in.Process())
	if err != nil {
		return s, err
	}
	file := func(flag string) driver.Found {
		f := option(flag)
		f.Value = in.Path(f.Value)
		return f
	}
	listen := option("listen-client-urls")
	listen.Value = dialable(listen.Value)
	s.url = strings.TrimSuffix(in.Setting("URL", listen, driver.Default("http://127.0.0.1:2379")), "/")
	web := option("listen-client-http-urls") // takes /metrics away from the client URLs
	web.Value = dialable(web.Value)
	s.metricsURL = cmp.Or(strings.TrimSuffix(in.Setting("METRICS_URL", web), "/"), s.url)

	ca := file("trusted-ca-file").Value
	s.wantsCertificate = ca != ""
	var cert, key driver.Found // one of etcd's own may do
	for _, prefix := range []string{"peer-", ""} {
		if ca != "" && file(prefix+"trusted-ca-file").Value == ca && driver.SuitsClient(file(prefix+"cert-file").Value) {
			cert, key = file(prefix+"cert-file"), file(prefix+"key-file")
		}
	}
	s.tls = driver.TLSFiles{CA: in.Setting("ETCDCTL_CACERT", file("trusted-ca-file")), Cert: in.Setting("ETCDCTL_CERT", cert), Key: in.Setting("ETCDCTL_KEY", key), Server: file("cert-file").Value}
	if s.tls.Server == "" && option("auto-tls").Value == "true" {
		s.tls.Server = file("data-dir").Value + "/fixtures/client/cert.pem"
	}

	if user, password, both := strings.Cut(in.Getenv("ETCDCTL_USER"), ":"); both && in.Getenv("ETCDCTL_PASSWORD") == "" {
		in.Secret("ETCDCTL_USER")
		s.user, s.password = user, password
	} else {
		s.user, s.password = in.Setting("ETCDCTL_USER"), in.Secret("ETCDCTL_PASSWORD")
	}
	return s, nil
}

// dialable returns the first TCP URL of a list on which etcd listens, as a client on this host would write it.
func dialable(urls string) string {
	for one := range strings.SplitSeq(urls, ",") {
		if u, err := url.Parse(strings.TrimSpace(one)); err == nil && strings.HasPrefix(u.Scheme, "http") {
			return u.Scheme + "://" + net.JoinHostPort(driver.Dialable(u.Hostname()), u.Port())
		}
	}
	return ""
}

// hostsOf returns the host names or addresses in URLs.
func hostsOf(urls []string) (hosts []string) {
	for _, one := range urls {
		if u, err := url.Parse(one); err == nil {
			hosts = append(hosts, u.Hostname())
		}
	}
	return hosts
}
