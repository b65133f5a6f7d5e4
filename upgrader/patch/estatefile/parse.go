package estatefile

import (
	"errors"
	"fmt"
	"io/fs"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/label"
)

// Limit is the size limit of the file, in bytes.
const Limit = 512 << 10

// ErrEmpty refuses a file without a section, such as a failed export leaves behind.
var ErrEmpty = errors.New("it is empty, so nothing was changed: `theseus export` prints the present settings")

// IsEmpty reports whether s has no section, not even an empty list.
func IsEmpty(s model.Setup) bool { return reflect.ValueOf(s).IsZero() }

// File is a parsed estate file.
type File struct {
	Setup model.Setup
	// Missing holds the files of secrets that do not exist. Only a file with the name from an export may be missing.
	Missing []string

	lines map[string]int     // by Title
	keys  map[string][]field // likewise
	read  func(name string) ([]byte, error)
}

// Locate returns a Mistake's message with its line, or "" if the file lacks that entry. If the message begins with a key of the entry,
// it gets that key's line and spelling.
func (f *File) Locate(section, name, message string) string {
	title := Title(section, name)
	if f.lines[title] == 0 {
		return ""
	}
	subject, rest, _ := strings.Cut(strings.TrimPrefix(message, title+": "), ": ")
	for _, k := range f.keys[title] {
		if strings.EqualFold(strings.TrimPrefix(subject, "run option "), strings.ReplaceAll(k.name, "-", "")) {
			return fmt.Sprintf("line %d: %s: %s: %s", k.line, title, k.name, rest)
		}
	}
	return fmt.Sprintf("line %d: %s", f.lines[title], message)
}

// Parse reads an estate file in UTF-8. read returns the text in the file of a secret. The error has a line for each mistake.
func Parse(text []byte, read func(name string) ([]byte, error)) (*File, error) {
	root, err := document(text)
	if err != nil {
		return nil, err
	}
	sections, err := field{"top level", root.Line, root}.fields([]string{model.SectionLabels, Schedules.name, Blackouts.name,
		Withheld.name, Backups.name, Receivers.name, Alerts.name})
	if err != nil {
		return nil, err
	}
	file := &File{lines: map[string]int{}, keys: map[string][]field{}, read: read}
	var mistakes []error
	for _, section := range sections {
		if !section.blank() {
			mistakes = append(mistakes, file.parseSection(section))
		}
	}
	if err := errors.Join(mistakes...); err != nil {
		return nil, err
	}
	if IsEmpty(file.Setup) {
		return nil, ErrEmpty
	}
	return file, nil
}

func (f *File) parseSection(section field) (err error) {
	s := &f.Setup
	switch section.name {
	case model.SectionLabels:
		s.Labels, err = f.parseLabels(section)
	case Schedules.name:
		s.Schedules, err = Schedules.parseList(f, section)
	case Blackouts.name:
		s.Blackouts, err = Blackouts.parseList(f, section)
	case Withheld.name:
		s.Withheld, err = Withheld.parseList(f, section)
	case Backups.name:
		s.Backups = &model.BackupSchedule{}
		err = Backups.parseEntry(f, section, s.Backups)
	case Receivers.name:
		s.Receivers, err = Receivers.parseList(f, section)
	case Alerts.name:
		s.Alerts, err = Alerts.parseList(f, section)
	}
	return err
}

func (f *File) parseLabels(section field) (map[string]model.Labels, error) {
	hosts, err := section.fields(nil)
	mistakes := []error{err}
	all := map[string]model.Labels{}
	for _, host := range hosts {
		f.lines[Title(section.name, host.name)] = host.line
		all[host.name], err = labelsOf(host)
		mistakes = append(mistakes, err)
	}
	return all, errors.Join(mistakes...)
}

func labelsOf(host field) (model.Labels, error) {
	fields, err := host.fields(nil)
	if err != nil {
		return nil, err
	}
	labels := model.Labels{}
	for _, one := range fields {
		if err := label.CheckWord(one.name); err != nil {
			return nil, one.errorf("%w", err)
		}
		var value string
		if err := (key{text: &value, check: label.CheckWord}).set(one); err != nil {
			return nil, err
		}
		labels[one.name] = value
	}
	return labels, nil
}

func (s Section[T]) parseList(file *File, section field) ([]T, error) {
	if !section.isList() {
		return nil, section.errorf(`expected a list: begin each entry with "- %s: "`, s.keys(new(T))[0].name)
	}
	items := section.items()
	all := make([]T, len(items))
	var mistakes []error
	for i, item := range items {
		mistakes = append(mistakes, s.parseEntry(file, item, &all[i]))
	}
	return all, errors.Join(mistakes...)
}

func (s Section[T]) parseEntry(file *File, entry field, into *T) error {
	var names []string
	for _, k := range s.keys(into) {
		names = append(names, k.name)
	}
	fields, err := entry.fields(names)
	if err != nil {
		return err
	}
	var mistakes []error
	for i := range names {
		var err error
		k := s.keys(into)[i] // anew, since the key of a secret depends on the entry's name
		at := slices.IndexFunc(fields, func(f field) bool { return f.name == k.name })
		switch {
		case at < 0 && k.required:
			err = entry.errorf("this entry lacks the key %s: add it", k.name)
		case at < 0:
		case k.required && fields[at].empty():
			err = fields[at].errorf("it has no value, and is required: give one")
		case k.secret != nil:
			err = file.readSecret(k, fields[at])
		default:
			err = k.set(fields[at])
		}
		mistakes = append(mistakes, err)
	}
	if err := errors.Join(mistakes...); err != nil {
		return err
	}
	title := Title(s.name, s.nameOf(*into))
	if first, twice := file.lines[title]; twice {
		return entry.errorf("the entry in line %d has the same %s: keep one, or change it", first, names[0])
	}
	file.lines[title] = entry.line
	file.keys[title] = fields
	return nil
}

func (k key) set(f field) error {
	items := []field{f}
	if k.list != nil {
		items = f.items()
	}
	for _, item := range items {
		text, err := item.text()
		if err != nil {
			return err
		}
		values := []string{text}
		if k.list != nil {
			values = strings.Split(text, ",") // as in a flag
		}
		for _, value := range values {
			if err := k.store(strings.TrimSpace(value)); err != nil {
				return item.errorf("%w", err)
			}
		}
	}
	return nil
}

var truth = map[string]bool{"true": true, "yes": true, "on": true, "false": false, "no": false, "off": false}

func (k key) store(text string) error {
	switch {
	case k.text != nil:
		*k.text = text
	case k.list != nil:
		*k.list = append(*k.list, text)
	case k.flag != nil:
		is, known := truth[strings.ToLower(text)]
		if !known {
			return fmt.Errorf("%.70q is neither true nor false", text)
		}
		*k.flag = is
	default:
		n, err := strconv.Atoi(text)
		if err != nil || n < 1 {
			return fmt.Errorf("%.70q is not a whole number above 0: give one, or leave the key out", text)
		}
		*k.number = n
	}
	if k.save != nil {
		k.save()
	}
	if k.check == nil {
		return nil
	}
	return k.check(text)
}

func (f *File) readSecret(k key, value field) error {
	name, err := value.text()
	if err != nil {
		return err
	}
	isHeader := k.name == "header-file" && strings.Contains(name, ":")
	if isHeader || strings.Contains(name, "://") || strings.HasPrefix(name, "whsec_") || strings.Contains(name, "\n") {
		return value.errorf("this looks like the secret itself: put it into a file, and name that file")
	}
	if k.secret.has != nil {
		*k.secret.has = true
	}
	raw, err := f.read(name)
	if errors.Is(err, fs.ErrNotExist) && name == k.secret.exported {
		f.Missing = append(f.Missing, name)
		return nil
	}
	if err != nil {
		return value.errorf("%v: name a readable file, relative to this one", err)
	}
	line, _, _ := strings.Cut(strings.TrimSpace(string(raw)), "\n")
	if line == "" {
		return value.errorf("%s is empty: put the secret into it", name)
	}
	*k.text = strings.TrimSpace(line)
	if k.secret.whole {
		*k.text = string(raw)
	}
	return nil
}
