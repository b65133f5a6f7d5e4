package manifest

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/theseusd/theseus/internal/text/lazyregexp"
	"github.com/theseusd/theseus/model"
)

var (
	namePattern     = lazyregexp.New(`^[a-z0-9]([a-z0-9._-]{0,61}[a-z0-9])?$`)
	unitPattern     = lazyregexp.New(`^\w[\w:.\\-]{0,120}(@[\w:.\\-]{1,120})?\.service$`)
	otherUnit       = lazyregexp.New(`\.(socket|target|timer|mount|path|slice|scope)$`)
	userPattern     = lazyregexp.New(`^\w[\w.-]{0,31}$`)
	platformPattern = lazyregexp.New(`^[a-z0-9]{1,20}/[a-z0-9]{1,20}$`)
	rollbackRules   = []model.RollbackRule{model.RollbackAlways, model.RollbackUntilLast, model.RollbackUntilLeader, model.RollbackNever}
)

// set reads a field with a string value.
func (s *Service) set(f field) error {
	text, err := f.text()
	if err != nil {
		return err
	}
	if err := s.setText(f.name, text); err != nil {
		return f.errorf("%v", err)
	}
	return nil
}

// setText sets a field, and returns an error if the value is invalid.
func (s *Service) setText(name, text string) error {
	unless := func(ok bool, why string) error {
		if ok {
			return nil
		}
		return fmt.Errorf("%q %s", text, why)
	}
	switch name {
	case "name":
		if s.Name = text; text == "theseus" || text == "theseusd" {
			return fmt.Errorf("%s is reserved: choose another name, or build a package of Theseus itself with --bin", text)
		}
		return unless(namePattern.MatchString(text), "is not a service name: use at most 63 lower-case letters and digits, with . _ or - between them")
	case "version":
		s.Version = text
		return checkVersion(text)
	case "from":
		s.From = text
		return unless(CheckFrom(text) == nil, `is not a range of versions: write it as in ">= 3.3, < 3.5"`)
	case "rollback":
		s.Rollback = model.RollbackRule(text)
		return unless(slices.Contains(rollbackRules, s.Rollback), "is not a rollback rule: use always, until-last, until-leader or never")
	case "timeout":
		d, err := time.ParseDuration(text)
		s.Timeout = d
		return unless(err == nil && d > 0 && d <= 24*time.Hour, "is not a duration of up to 24h: write it as in 90s or 5m")
	case "probe-timeout":
		d, err := time.ParseDuration(text)
		s.ProbeTimeout = d
		return unless(err == nil && d > 0 && d <= 10*time.Minute, "is not a duration of up to 10m: write it as in 30s")
	case "failure-threshold":
		n, err := strconv.Atoi(text)
		s.FailureThreshold = n
		return unless(err == nil && n >= 1 && n <= 100, "is not a number of probes from 1 to 100: write it as in 3")
	case "max-unavailable":
		s.MaxUnavailable = text
		if why := WrongUnavailable(text); why != "" {
			return errors.New(why)
		}
		return nil
	case "stop-early":
		return setSwitch(&s.StopEarly, text)
	case "unit-environment":
		return setSwitch(&s.UnitEnvironment, text)
	case "unit":
		if s.Unit = strings.TrimSuffix(text, ".service") + ".service"; s.Unit == "theseusd.service" {
			return errors.New("theseusd is upgraded from a package of its own: name the unit of the service")
		}
		return unless(unitPattern.MatchString(s.Unit) && !otherUnit.MatchString(text), "is not a systemd service: name one such as etcd.service or postgresql@15-main.service")
	case "user":
		s.User = text
		return unless(userPattern.MatchString(text), "is not a user name: name an account of the hosts, such as postgres")
	case "platform":
		s.Platform = text
		return unless(platformPattern.MatchString(text), "is not a platform: write it as in linux/amd64")
	}
	s.Commands[Command(name)] = text
	return nil
}

// setSwitch accepts the spellings of YAML, such as True and yes.
func setSwitch(to *bool, text string) error {
	value := yaml.Node{Kind: yaml.ScalarNode, Value: text}
	if value.ShortTag() == "!!null" || value.Decode(to) != nil {
		return fmt.Errorf("%q is neither true nor false", text)
	}
	return nil
}

func checkVersion(text string) error {
	if _, ok := parseVersion(text); !ok || len(text) > 128 {
		return fmt.Errorf("%q is not a version: begin it with a number, as in 15.20, 3.4.23 or 9.2p1", text)
	}
	return nil
}

var remedies = map[string]string{
	"name":            "name the service, as in `name: etcd`",
	"version":         "state the version of the files, as in `version: 3.4.23`",
	"files":           "map each host path to its source, as in `/usr/bin/etcd: dist/etcd`",
	"paths":           "build the package with `theseus package build`",
	"running-version": "give a command that prints the version of the running service",
	"healthy":         "give a command that exits 0 when this host's instance is healthy",
	"unit":            "name the systemd unit, or give the commands start and stop",
	"start":           "give both start and stop, or a unit in their place",
	"stop":            "give both start and stop, or a unit in their place",
}

// require returns an error for the first of the named fields that b lacks.
func require(b block, where string, names ...string) error {
	for _, name := range names {
		if !b.has(name) {
			return fmt.Errorf("%sfield %q: it is missing: %s", where, name, remedies[name])
		}
	}
	return nil
}

// checkCommands returns an error if fields that depend on each other are missing or in conflict.
func checkCommands(s Service, b block, where string) error {
	ownSupervisor := b.has("start") || b.has("stop")
	switch {
	case ownSupervisor && b.has("unit"):
		return b["unit"].errorf("the service also has the command start or stop: keep either the unit or the commands")
	case ownSupervisor && s.UnitEnvironment:
		return b["unit-environment"].errorf("a service with start and stop has no unit: use its env file, or name a unit")
	case b.has("hand-over") && !b.has("leader"):
		return b["hand-over"].errorf("it runs only on the leader: add the leader command")
	case b.has("unprepare") && !b.has("prepare"):
		return b["unprepare"].errorf("this command undoes prepare: add the prepare command")
	case s.Rollback == model.RollbackUntilLeader && !b.has("leader"):
		return b["rollback"].errorf("until-leader needs to know the leader: add the leader command, or use until-last")
	case b.has("leader") && b.has("max-unavailable") && s.MaxUnavailable != "1":
		return b["max-unavailable"].errorf("a service with a leader is upgraded one host at a time: remove this field, or the leader command")
	case ownSupervisor:
		return require(b, where, "start", "stop")
	}
	return require(b, where, "unit")
}
