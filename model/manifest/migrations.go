package manifest

import (
	"bytes"
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/theseusd/theseus/internal/text/lazyregexp"
	"github.com/theseusd/theseus/model"
)

// migrationsField lists a package's migrations. It belongs to the top level, also with several services.
const migrationsField = "migrations"

const (
	maxMigrations = 32
	maxDeadline   = 365 * 24 * time.Hour
)

// Migration is a command that converts the data of a service.
type Migration struct {
	Name  string               `json:"name"`
	Phase model.MigrationPhase `json:"phase"`
	// Run is "" only in the phase offline, for a service that converts its data when it starts.
	Run string `json:"run"`
	// Check exits with 0 if nothing is left to do. Without it, the migration runs in every upgrade.
	Check string `json:"check,omitempty"`
	// Undo takes the data of an offline migration back to the old version.
	Undo string `json:"undo,omitempty"`
	// Deadline limits Run or Undo in one attempt. 0 means model.DefaultMigrationDeadline.
	Deadline time.Duration `json:"deadline,omitempty"`
	// Service is the service whose tree, user and env file the commands get.
	Service string `json:"service"`
}

// Record returns the migration as the record of a package lists it.
func (m Migration) Record() model.Migration {
	return model.Migration{Name: m.Name, Phase: m.Phase, Deadline: m.Deadline, Service: m.Service,
		AtStart: m.Run == "", Undo: m.Undo != "", UndoReadsBackup: m.undoReadsBackup()}
}

func (m Migration) undoReadsBackup() bool { return strings.Contains(m.Undo, "THESEUS_BACKUP") }

// Migration returns the service's migration of that name.
func (s Service) Migration(name string) (Migration, bool) {
	i := slices.IndexFunc(s.Migrations, func(m Migration) bool { return m.Name == name })
	if i < 0 {
		return Migration{}, false
	}
	return s.Migrations[i], true
}

// StartLimit returns how long the service may take to start, if it may convert its data then.
func (s Service) StartLimit() time.Duration {
	limit := s.Timeout
	for _, m := range s.Migrations {
		if m.Run == "" {
			limit = max(limit, cmp.Or(m.Deadline, model.DefaultMigrationDeadline))
		}
	}
	return limit
}

// MigrationCommand is a command of a migration, with its place in the manifest.
type MigrationCommand struct {
	Service, Field, Text string
	Line                 int
}

// newFile matches a literal path below $THESEUS_NEW. A path with a glob or another variable is not matched.
var newFile = lazyregexp.New(`\$(?:THESEUS_NEW|\{THESEUS_NEW\})"?(/[\w./@+-]+)["']?(?:[\s;&|)<>]|$)`)

// NewFiles returns the host paths that the command names below $THESEUS_NEW.
func (c MigrationCommand) NewFiles() (paths []string) {
	for _, match := range newFile.FindAllStringSubmatch(c.Text, -1) {
		paths = append(paths, path.Clean(match[1]))
	}
	return paths
}

// newProgram matches a literal path below $THESEUS_NEW in the place of a program.
var newProgram = lazyregexp.New(`(?:^|[;&|(\n])\s*(?:exec\s+)?"?\$(?:THESEUS_NEW|\{THESEUS_NEW\})"?(/[\w./@+-]+)"?(?:[\s;&|)<>]|$)`)

// NewPrograms returns those of NewFiles that the command executes.
func (c MigrationCommand) NewPrograms() (paths []string) {
	for _, match := range newProgram.FindAllStringSubmatch(c.Text, -1) {
		paths = append(paths, path.Clean(match[1]))
	}
	return paths
}

// Errorf returns an error that names the command's place in the manifest.
func (c MigrationCommand) Errorf(text string) error {
	return field{name: c.Field, line: c.Line}.errorf("%s", text)
}

// ownVariable matches the use of a variable with Theseus's prefix.
var ownVariable = lazyregexp.New(`\$\{?(THESEUS_\w+)`)

// checkVariables refuses a mistyped variable. It would be empty, so $THESEUS_NEW/opt/app would name the old version.
func (c MigrationCommand) checkVariables() error {
	known := []string{"THESEUS_NEW", "THESEUS_OLD", "THESEUS_VERSION", "THESEUS_SERVICE", "THESEUS_MEMBER",
		"THESEUS_ROOT"}
	if c.Field == "undo" {
		known = append(known, "THESEUS_BACKUP")
	}
	for _, match := range ownVariable.FindAllStringSubmatch(c.Text, -1) {
		if !slices.Contains(known, match[1]) {
			return c.Errorf(fmt.Sprintf("this command gets no $%s: use one of %s", match[1], strings.Join(known, ", ")))
		}
	}
	return nil
}

// Missing returns the error for a file that the command names, and that its service's tree lacks.
func (c MigrationCommand) Missing(file string) error {
	return c.Errorf(fmt.Sprintf("%s is not among the files of %s in this package: "+
		"correct the path, or add it to the files field", file, c.Service))
}

// Holds reports whether a host path is one of the service's paths, or lies below one.
func (s Service) Holds(file string) bool {
	return slices.ContainsFunc(s.Paths, func(own string) bool { return strings.HasPrefix(file+"/", own+"/") })
}

// reaches reports whether the service's tree may have a host path. It also has the directories above its paths.
func (s Service) reaches(file string) bool {
	dir := strings.TrimSuffix(file, "/") + "/"
	return s.Holds(file) || slices.ContainsFunc(s.Paths, func(own string) bool { return strings.HasPrefix(own, dir) })
}

var (
	migrationName = lazyregexp.New(`^[a-z0-9]([a-z0-9_-]{0,61}[a-z0-9])?$`)
	// ownJobs are the actions of Theseus's own jobs, which `theseus jobs run` would find first.
	ownJobs = []string{"backup", "convert-records", model.RestartAction, "verify"}
	// phases are those of a service's migrations, in the order in which they run.
	phases = []model.MigrationPhase{model.Expand, model.Offline, model.Migrate, model.Contract}
)

// readMigrations adds the migrations in the top level to a manifest, in the order in which they run.
func (p *parser) readMigrations(s *Source, top block) error {
	list, there := top[migrationsField]
	if !there {
		return nil
	}
	if n := len(list.value.Content); list.value.Kind != yaml.SequenceNode || n == 0 || n > maxMigrations {
		return list.errorf(`expected a list of 1 to %d migrations, each beginning with "- name: NAME"`, maxMigrations)
	}
	for _, item := range list.items() {
		m, commands, err := p.migration(item, s.Services)
		if err != nil {
			return err
		}
		if slices.ContainsFunc(s.Migrations, func(other Migration) bool { return other.Name == m.Name }) {
			return field{name: "name", line: item.line}.errorf("two migrations are called %s: rename one", m.Name)
		}
		s.Migrations = append(s.Migrations, m)
		s.MigrationCommands = append(s.MigrationCommands, commands...)
	}
	slices.SortStableFunc(s.Migrations, func(a, b Migration) int {
		return cmp.Compare(slices.Index(phases, a.Phase), slices.Index(phases, b.Phase))
	})
	for i := range s.Services {
		service := &s.Services[i]
		service.Rollback = cmp.Or(service.Rollback, model.RollbackAlways)
		for _, m := range s.Migrations {
			if m.Service == service.Name {
				service.Migrations = append(service.Migrations, m)
			}
		}
	}
	return nil
}

// migration reads one item of the list.
func (p *parser) migration(item field, services []Service) (m Migration, commands []MigrationCommand, err error) {
	if item.value.Kind != yaml.MappingNode {
		return m, nil, item.errorf(`expected the fields of a migration, beginning with "- name: NAME"`)
	}
	fields, err := fieldsOf(item.value)
	if err != nil {
		return m, nil, err
	}
	for _, f := range fields {
		if p.waivesCheck(f) {
			continue
		}
		if err := m.set(f); err != nil {
			return m, nil, err
		}
		if slices.Contains(commandFields, f.name) {
			commands = append(commands, MigrationCommand{Field: f.name, Text: f.value.Value, Line: f.line})
		}
	}
	required := []string{"name", "phase", "run"}
	if m.Phase == model.Offline {
		required = required[:2]
	}
	for _, name := range required {
		if !slices.ContainsFunc(fields, func(f field) bool { return f.name == name }) {
			return m, nil, field{name: name, line: item.line}.errorf("it is missing: give name, phase and run")
		}
	}
	owner := ownerOf(commands, services)
	m.Service = owner.Name
	for _, f := range fields {
		if err := m.checkOffline(f, owner, services); err != nil {
			return m, nil, err
		}
	}
	for i := range commands {
		commands[i].Service = owner.Name
		if err := p.checkMigrationCommand(commands[i], owner); err != nil {
			return m, nil, err
		}
	}
	if !p.packed && m.Check == "" && !slices.ContainsFunc(fields, p.waivesCheck) {
		return m, nil, field{name: "check", line: item.line}.errorf("it is missing, so %s would run in every upgrade: "+
			"give a command that exits with 0 if nothing is left to do, or write `check: none`", m.Name)
	}
	return m, commands, nil
}

// waivesCheck reports whether a field is `check: none`. A packed manifest leaves the field out instead.
func (p *parser) waivesCheck(f field) bool {
	return !p.packed && f.name == "check" && strings.EqualFold(strings.TrimSpace(f.value.Value), "none")
}

// checkOffline refuses a field whose use of the phase offline does not fit the rest of the manifest.
func (m Migration) checkOffline(f field, owner Service, services []Service) error {
	switch {
	case f.name == "undo" && m.Phase != model.Offline:
		return f.errorf("only the phase offline has undo: remove it, and keep the data readable for the old version")
	case f.name == "undo" && m.undoReadsBackup() && owner.Commands[Backup] == "":
		return f.errorf("it names $THESEUS_BACKUP, but %s has no backup command: add one", owner.Name)
	case f.name != "phase" || m.Phase != model.Offline:
		return nil
	}
	for _, s := range services {
		if s.Unit == "" {
			return f.errorf("offline needs systemd to keep %s stopped: give it a unit in place of stop and start", s.Name)
		}
		if s.Rollback == model.RollbackUntilLast || s.Rollback == model.RollbackUntilLeader {
			return f.errorf("offline starts all instances together, so %s cannot have rollback: %s: "+
				"remove that field, or use never", s.Name, s.Rollback)
		}
	}
	return nil
}

func (p *parser) checkMigrationCommand(c MigrationCommand, owner Service) error {
	if err := c.checkVariables(); err != nil {
		return err
	}
	for _, file := range c.NewFiles() {
		if !owner.reaches(file) {
			return c.Missing(file)
		}
	}
	if p.check == nil {
		return nil
	}
	if err := p.check(c.Field, c.Text); err != nil {
		return c.Errorf(err.Error())
	}
	return nil
}

// commandFields are the fields of a migration that hold commands.
var commandFields = []string{"run", "check", "undo"}

// hostPath matches a word that is an absolute path.
var hostPath = lazyregexp.New(`(?:^|[\s"'=;&|(])(/[\w./@+-]+)`)

// ownerOf returns the service that holds the first file which a migration names, or else the first service. The
// commands count in the order of commandFields, and a path below $THESEUS_NEW before any other.
func ownerOf(commands []MigrationCommand, services []Service) Service {
	commands = slices.Clone(commands)
	slices.SortFunc(commands, func(a, b MigrationCommand) int {
		return cmp.Compare(slices.Index(commandFields, a.Field), slices.Index(commandFields, b.Field))
	})
	var inTree, onHost []string
	for _, c := range commands {
		inTree = append(inTree, c.NewFiles()...)
		for _, match := range hostPath.FindAllStringSubmatch(c.Text, -1) {
			onHost = append(onHost, match[1])
		}
	}
	for _, file := range slices.Concat(inTree, onHost) {
		if i := slices.IndexFunc(services, func(s Service) bool { return s.Holds(file) }); i >= 0 {
			return services[i]
		}
	}
	return services[0]
}

// set reads one field of a migration.
func (m *Migration) set(f field) error {
	known := slices.Concat([]string{"name", "phase"}, commandFields, []string{"deadline"})
	if !slices.Contains(known, f.name) {
		return f.errorf("a migration has no such field: use one of %s", strings.Join(known, ", "))
	}
	text, err := f.text()
	if err != nil {
		return err
	}
	switch f.name {
	case "name":
		m.Name = text
		return checkMigrationName(f, text)
	case "phase":
		m.Phase = model.MigrationPhase(text)
		return checkPhase(f, m.Phase)
	case "run":
		m.Run = text
	case "check":
		m.Check = text
	case "undo":
		m.Undo = text
	case "deadline":
		m.Deadline, err = time.ParseDuration(text)
		if err != nil || m.Deadline <= 0 || m.Deadline > maxDeadline {
			return f.errorf("%q is not a duration of up to a year: write it as in 30m or 96h", text)
		}
	}
	return nil
}

func checkMigrationName(f field, name string) error {
	if slices.Contains(ownJobs, name) {
		return f.errorf("%s is the name of a job of Theseus: choose another name", name)
	}
	if !migrationName.MatchString(name) {
		return f.errorf("%q is not a migration's name: use at most 63 lower-case letters and digits, "+
			"with _ or - between them", name)
	}
	return nil
}

func checkPhase(f field, phase model.MigrationPhase) error {
	if !slices.Contains(phases, phase) {
		return f.errorf("%q is not a phase: use expand, offline, migrate or contract", phase)
	}
	return nil
}

// formatMigrations writes the migrations field of a packed manifest, if there are any.
func formatMigrations(text *bytes.Buffer, all []Migration) {
	if len(all) > 0 {
		text.WriteString(migrationsField + ":\n")
	}
	for _, m := range all {
		fmt.Fprintf(text, "  - name: %q\n    phase: %q\n", m.Name, m.Phase)
		for i, command := range []string{m.Run, m.Check, m.Undo} {
			if command != "" {
				fmt.Fprintf(text, "    %s: %q\n", commandFields[i], command)
			}
		}
		if m.Deadline != 0 {
			fmt.Fprintf(text, "    deadline: %q\n", m.Deadline)
		}
	}
}
