package zookeeper

import (
	"cmp"
	"fmt"
	"maps"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/magiconair/properties"

	"github.com/theseusd/theseus/host/recipe/driver"
)

// config holds zoo.cfg, its dynamic file, and the server's system properties without the prefix "zookeeper.".
type config map[string]string

func (c config) read(file string) error {
	p, err := (&properties.Loader{Encoding: properties.ISO_8859_1, DisableExpansion: true}).LoadFile(file)
	if err != nil {
		return err
	}
	for key, value := range p.Map() {
		c[key] = strings.TrimSpace(value)
	}
	return nil
}

// commandLine returns the server's arguments. Debian's init script hides its process from systemd, and takes them
// from two files.
func commandLine(in *driver.Instance) driver.Found {
	if slices.ContainsFunc(in.Running.Args, isMainClass) {
		return driver.Found{Value: strings.Join(in.Running.Args, "\n"), Origin: "the command of " + in.Unit}
	}
	const environment = "/etc/zookeeper/conf/environment"
	c := config{}
	for _, file := range []string{environment, "/etc/default/zookeeper"} {
		c.read(file) // other installations lack it
	}
	line := os.Expand(c["JAVA_OPTS"]+" "+c["ZOOCFG"], func(key string) string { return c[key] })
	return driver.Found{Value: strings.Join(strings.Fields(strings.NewReplacer(`"`, "", "'", "").Replace(line)), "\n"), Origin: environment}
}

func readConfig(in *driver.Instance) (c config, file string, err error) {
	c, line := config{}, commandLine(in)
	args := strings.Split(line.Value, "\n")
	for _, arg := range args {
		if property, found := strings.CutPrefix(arg, "-Dzookeeper."); found {
			key, value, _ := strings.Cut(property, "=")
			c[key] = value
		}
	}
	file = in.Setting("ZOOCFG", driver.Found{Value: in.Path(args[len(args)-1]), Origin: line.Origin}, driver.Default("/etc/zookeeper/conf/zoo.cfg"))
	if err = c.read(file); err == nil && c["dynamicConfigFile"] != "" {
		err = c.read(in.Path(c["dynamicConfigFile"]))
	}
	if err != nil {
		err = in.Using(fmt.Errorf("read ZooKeeper's configuration: %w: start it, or set ZOOCFG in %s", err, in.EnvFile()), "ZOOCFG")
	}
	return c, file, err
}

// ownID returns this host's number in the ensemble, or "" for a standalone server.
func (c config) ownID(in *driver.Instance) (string, error) {
	if len(c.servers()) == 0 {
		return "", nil
	}
	id, err := os.ReadFile(in.Path(filepath.Join(c["dataDir"], "myid")))
	return strings.TrimSpace(string(id)), err
}

// server is an entry of the ensemble.
type server struct {
	id, host, group        string
	clientHost, clientPort string // "" if the entry leaves them to clientPort
	weight                 int    // 0 for an observer
	trouble                error
}

// servers parses entries such as server.1=a:2888:3888|b:2888:3888:observer;0.0.0.0:2181.
func (c config) servers() (all []server) {
	groups := map[string]string{}
	for key, ids := range c {
		if strings.HasPrefix(key, "group.") {
			for id := range strings.SplitSeq(ids, ":") {
				groups[id] = key
			}
		}
	}
	for _, key := range slices.Sorted(maps.Keys(c)) {
		id, found := strings.CutPrefix(key, "server.")
		if !found {
			continue
		}
		addresses, client, _ := strings.Cut(c[key], ";")
		s := server{id: id, group: groups[id], weight: 1}
		if bracketed, isIPv6 := strings.CutPrefix(addresses, "["); isIPv6 {
			s.host, _, _ = strings.Cut(bracketed, "]")
		} else {
			s.host, _, _ = strings.Cut(addresses, ":")
		}
		var err error
		if s.clientHost, s.clientPort, err = net.SplitHostPort(client); err != nil {
			s.clientPort = client
		}
		if strings.HasSuffix(strings.ToLower(addresses), ":observer") {
			s.weight = 0
		} else if weight, err := strconv.Atoi(c["weight."+id]); err == nil && len(groups) > 0 {
			s.weight = weight
		}
		all = append(all, s)
	}
	return all
}

// endpoints are the ways to ask a server. Each may be "".
type endpoints struct {
	admin  string // the URL of the AdminServer's commands
	client string // tcp://HOST:PORT or tls://HOST:PORT
}

// endpoints assumes that a peer has this server's ports, unless its entry names one. The host of a peer is not "".
func (c config) endpoints(s server, host string) (e endpoints) {
	at := func(listen, port string) string { return net.JoinHostPort(cmp.Or(host, driver.Dialable(listen)), port) }
	if !strings.EqualFold(c["admin.enableServer"], "false") {
		scheme := "http://"
		if strings.EqualFold(c["admin.forceHttps"], "true") {
			scheme = "https://"
		}
		e.admin = scheme + at(c["admin.serverAddress"], cmp.Or(c["admin.serverPort"], "8080")) + cmp.Or(c["admin.commandURL"], "/commands")
	}
	if ip := net.ParseIP(s.clientHost); host != "" && s.clientHost != "" && s.clientHost != "localhost" && !ip.IsUnspecified() && !ip.IsLoopback() {
		host = s.clientHost
	}
	if port := cmp.Or(s.clientPort, c["clientPort"]); port != "" && port != "0" {
		e.client = "tcp://" + at(cmp.Or(s.clientHost, c["clientPortAddress"]), port)
	} else if port := c["secureClientPort"]; port != "" {
		e.client = "tls://" + at(c["secureClientPortAddress"], port)
	}
	return e
}

// settings say how to reach the servers.
type settings struct {
	config config
	own    endpoints
	tls    driver.TLSFiles
}

func readSettings(in *driver.Instance) (s settings, err error) {
	var file string
	if s.config, file, err = readConfig(in); err != nil {
		return s, err
	}
	id, err := s.config.ownID(in)
	if err != nil {
		return s, err
	}
	var self server
	for _, one := range s.config.servers() {
		if one.id == id {
			self = one
		}
	}
	found := func(value string) driver.Found { return driver.Found{Value: value, Origin: file} }
	own := s.config.endpoints(self, "")
	s.own = endpoints{in.Setting("ADMIN_URL", found(own.admin)), in.Setting("CLIENT_URL", found(own.client))}

	// Of Java's stores only those in PEM format can be read. One holds both the key and the certificate.
	pem := func(key string) string {
		if _, err := driver.ReadCertificate(in.Path(s.config[key])); err != nil {
			return ""
		}
		return in.Path(s.config[key])
	}
	var cert string
	if s.tls.Server = pem("ssl.keyStore.location"); driver.SuitsClient(s.tls.Server) && s.config["ssl.keyStore.password"] == "" {
		cert = s.tls.Server
	}
	s.tls.CA, s.tls.Cert, s.tls.Key = in.Setting("CA", found(pem("ssl.trustStore.location"))), in.Setting("CERT", found(cert)), in.Setting("KEY", found(cert))
	return s, nil
}
