package patroni

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/theseusd/theseus/host/recipe"
	"github.com/theseusd/theseus/host/recipe/driver"
)

// arguments returns what follows Patroni's program, which an interpreter may run.
func arguments(p recipe.Process) (args []string, isPatroni bool) {
	i := slices.IndexFunc(p.Args, func(arg string) bool { return strings.TrimSuffix(filepath.Base(arg), ".py") == "patroni" })
	if i < 0 || i > 0 && !strings.HasPrefix(filepath.Base(p.Args[0]), "python") {
		return nil, false
	}
	return p.Args[i+1:], true
}

func starts(l recipe.Launch) bool {
	_, next := arguments(l.Next)
	_, running := arguments(l.Running)
	return next || running
}

// options holds Patroni's local configuration by paths such as restapi.listen.
type options map[string]driver.Found

func (o options) add(prefix string, node yaml.Node, origin string) {
	var children map[string]yaml.Node
	var value string
	if node.Decode(&children) == nil {
		for key, child := range children {
			o.add(prefix+"."+key, child, origin)
		}
	} else if node.Kind == yaml.SequenceNode || node.Decode(&value) == nil { // of a list, only its presence is kept
		o[prefix[1:]] = driver.Found{Value: value, Origin: origin}
	}
}

func (o options) parse(text []byte, origin string) error {
	var node yaml.Node
	err := yaml.Unmarshal(text, &node)
	if err == nil && node.Kind != 0 && node.Content[0].Kind == yaml.MappingNode {
		o.add("", *node.Content[0], origin)
	}
	return err
}

// configPath returns the file or directory of the configuration, or "" if that is in a variable.
func configPath(in *driver.Instance) string {
	args, isPatroni := arguments(in.Process())
	named := driver.Found{Origin: in.Unit}
	if i := slices.IndexFunc(args, func(arg string) bool { return !strings.HasPrefix(arg, "-") }); i >= 0 {
		named.Value = in.Path(args[i])
	} else if !isPatroni {
		named = driver.Default("/etc/patroni/config.yml")
	}
	return in.Setting("PATRONICTL_CONFIG_FILE", named)
}

// configFiles returns a file, or the YAML files of a directory in the order in which Patroni reads them.
func configFiles(path string) (files []string) {
	entries, err := os.ReadDir(path)
	if err != nil && path != "" {
		return []string{path}
	}
	for _, e := range entries {
		if ext := filepath.Ext(e.Name()); !e.IsDir() && (ext == ".yml" || ext == ".yaml") {
			files = append(files, filepath.Join(path, e.Name()))
		}
	}
	return files
}

// read adds the files of a path.
func (o options) read(path string) error {
	for _, file := range configFiles(path) {
		text, err := os.ReadFile(file)
		if err == nil {
			err = o.parse(text, file)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// overridable are the options that the recipe uses, each of which a variable of Patroni can replace.
var overridable = strings.Fields(`name postgresql.bin_dir postgresql.data_dir postgresql.config_dir
	restapi.listen restapi.connect_address restapi.certfile restapi.keyfile restapi.cafile restapi.verify_client
	restapi.authentication.username restapi.authentication.password
	ctl.cacert ctl.certfile ctl.keyfile ctl.authentication.username ctl.authentication.password`)

// readOptions reads the options as Patroni does: from the path that its command line names or else from
// PATRONI_CONFIGURATION, and then from its other variables.
func readOptions(in *driver.Instance) (options, error) {
	o, p := options{}, in.Process()
	err := o.parse([]byte(p.Getenv("PATRONI_CONFIGURATION")), "PATRONI_CONFIGURATION of "+in.Unit)
	if path := configPath(in); path != "" {
		clear(o)
		err = o.read(path)
	}
	if err != nil {
		return nil, in.Using(fmt.Errorf("read Patroni's configuration: %w: correct it, or set PATRONICTL_CONFIG_FILE in %s", err, in.EnvFile()), "PATRONICTL_CONFIG_FILE")
	}
	for _, path := range overridable {
		key := "PATRONI_" + strings.ToUpper(strings.NewReplacer(".authentication.", "_", ".", "_").Replace(path))
		if value := p.Getenv(key); value != "" {
			o[path] = driver.Found{Value: value, Origin: key + " of " + in.Unit}
		}
	}
	return o, nil
}

// stores returns the recipe of Patroni's configuration store, if it has one. If the options cannot be read, it may be either.
func stores(l recipe.Launch) []string {
	in := driver.NewInstance(l, func(string) string { return "" }, nil)
	o, err := readOptions(in)
	keys := slices.AppendSeq(slices.Clone(in.Process().Env), maps.Keys(o))
	return slices.DeleteFunc([]string{"etcd", "zookeeper"}, func(store string) bool {
		return err == nil && !slices.ContainsFunc(keys, func(key string) bool { // the prefixes also match etcd3
			return strings.HasPrefix(key, store) || strings.HasPrefix(key, "PATRONI_"+strings.ToUpper(store))
		})
	})
}

// settings say how to reach the members.
type settings struct {
	options
	name, url      string // of this host's member
	tls            driver.TLSFiles
	user, password string
}

func readSettings(ctx context.Context, in *driver.Instance) (s settings, err error) {
	if s.options, err = readOptions(in); err != nil {
		return s, err
	}
	o := s.options
	file := func(path string) driver.Found {
		return driver.Found{Value: in.Path(o[path].Value), Origin: o[path].Origin}
	}
	hostname, _ := os.Hostname()
	s.name = in.Setting("PATRONI_NAME", o["name"], driver.Default(hostname))

	// An allowlist is more likely to have the address that the members use than the loopback address.
	url := o["restapi.listen"]
	if host, port, err := net.SplitHostPort(url.Value); err == nil {
		if public, _, err := net.SplitHostPort(o["restapi.connect_address"].Value); err == nil && driver.Dialable(host) != host && in.IsLocal(ctx, public) {
			host = public
		}
		scheme := "http://"
		if o["restapi.certfile"].Value != "" {
			scheme = "https://"
		}
		url.Value = scheme + net.JoinHostPort(driver.Dialable(host), port)
	}
	s.url = strings.TrimSuffix(in.Setting("URL", url, driver.Default("http://127.0.0.1:8008")), "/")

	cert, key := file("ctl.certfile"), file("ctl.keyfile")
	if cert.Value == "" && cmp.Or(o["restapi.verify_client"].Value, "none") != "none" && driver.SuitsClient(file("restapi.certfile").Value) {
		cert, key = file("restapi.certfile"), file("restapi.keyfile")
	}
	s.tls = driver.TLSFiles{CA: in.Setting("PATRONI_CTL_CACERT", file("ctl.cacert"), file("restapi.cafile")), Cert: in.Setting("PATRONI_CTL_CERTFILE", cert), Server: file("restapi.certfile").Value}
	s.tls.Key = cmp.Or(in.Setting("PATRONI_CTL_KEYFILE", key), s.tls.Cert) // one file may hold both

	user, password := o["restapi.auth"], o["restapi.auth"]
	user.Value, password.Value, _ = strings.Cut(user.Value, ":")
	s.user = in.Setting("PATRONI_RESTAPI_USERNAME", o["restapi.authentication.username"], o["ctl.authentication.username"], user)
	s.password = in.Secret("PATRONI_RESTAPI_PASSWORD", o["restapi.authentication.password"], o["ctl.authentication.password"], password)
	return s, nil
}
