// Package estatefile reads and writes the file of `theseus export` and `theseus apply`, and compares it with a cluster.
// One list of keys for each section serves all three.
package estatefile

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/label"
	"github.com/theseusd/theseus/model/option"
	"github.com/theseusd/theseus/model/patch"
)

// key binds a key of the file to a field of an entry. Exactly one of text, list, flag and number is set.
type key struct {
	name     string
	text     *string
	list     *[]string
	flag     *bool
	number   *int
	required bool
	check    func(string) error // optional; finds a mistake while its line is known
	secret   *secret            // set if the value names the file that holds text
	save     func()             // optional; copies a changed field into the entry
}

type secret struct {
	exported string // the name that an export gives the file
	has      *bool  // whether the entry has this secret; nil if every entry does
	whole    bool   // the whole file counts, and not only its first line
}

// value returns the field as text, or "" if it is unset.
func (k key) value() string {
	switch {
	case k.text != nil:
		return *k.text
	case k.list != nil:
		return strings.Join(*k.list, ", ")
	case k.flag != nil && *k.flag:
		return "true"
	case k.number != nil && *k.number != 0:
		return strconv.Itoa(*k.number)
	}
	return ""
}

// Section describes the entries of one section.
type Section[T any] struct {
	name   string
	nameOf func(T) string
	keys   func(*T) []key
	admin  bool // a change needs the role admin
}

// The sections other than labels, whose keys are free.
var (
	Schedules = Section[model.PatchSchedule]{name: model.SectionSchedules, keys: scheduleKeys,
		nameOf: func(s model.PatchSchedule) string { return s.Name }}
	Blackouts = Section[model.Blackout]{name: model.SectionBlackouts, keys: blackoutKeys,
		nameOf: func(b model.Blackout) string { return b.Name }}
	Withheld = Section[model.WithholdRequest]{name: model.SectionWithheld, keys: withheldKeys,
		nameOf: func(w model.WithholdRequest) string { return VersionOf(w).String() }}
	Backups = Section[model.BackupSchedule]{name: model.SectionBackups, keys: backupKeys, admin: true,
		nameOf: func(model.BackupSchedule) string { return "" }}
	Receivers = Section[model.SetupReceiver]{name: model.SectionReceivers, keys: receiverKeys, admin: true,
		nameOf: func(r model.SetupReceiver) string { return r.Name }}
	Alerts = Section[model.SetupAlerts]{name: model.SectionAlerts, keys: alertKeys, admin: true,
		nameOf: func(a model.SetupAlerts) string { return a.Name }}
)

// VersionOf returns the version that an entry withholds.
func VersionOf(w model.WithholdRequest) model.PackageVersion {
	return model.PackageVersion{Package: w.Package, Version: w.Version}
}

// Title names an entry for people, as in schedules/weekly.
func Title(section, name string) string {
	return strings.TrimSuffix(fmt.Sprintf("%s/%.260s", section, name), "/")
}

func scheduleKeys(s *model.PatchSchedule) []key {
	s.Options = cmp.Or(s.Options, &model.PatchOptions{})
	keys := []key{
		{name: "name", text: &s.Name},
		{name: "window", text: &s.Window, required: true, check: checkWindow},
		{name: "security", flag: &s.Security},
		{name: "no-reboot", flag: &s.NoReboot},
		{name: "restart-others", flag: &s.RestartOthers},
	}
	values := option.Of(s.Options)
	for _, o := range option.Table {
		if o.Scheduled() {
			keys = append(keys, optionKey(o, values, s.Options))
		}
	}
	return keys
}

var optionChecks = map[option.Type]func(string) error{
	option.Duration: checkDuration, option.Selector: label.CheckSelector, option.Label: label.CheckWord,
}

// optionKey binds a key to a copy of a run option's value, because the option may have no field.
func optionKey(o option.Option, values option.Values, into *model.PatchOptions) key {
	k := key{name: o.Flag, check: optionChecks[o.Type]}
	list, text := values[o.Name], values.Text(o.Name)
	switch o.Type {
	case option.List:
		k.list = &list
	case option.Switch:
		k.flag = new(text != "")
	case option.Number:
		number, _ := strconv.Atoi(text) // 0 if it is not set
		k.number = &number
	default:
		k.text = &text
	}
	k.save = func() {
		if k.list == nil {
			list = []string{k.value()}
		}
		option.Values{o.Name: list}.Fill(into)
	}
	return k
}

func blackoutKeys(b *model.Blackout) []key {
	return []key{
		{name: "name", text: &b.Name, required: true},
		{name: "from", text: &b.From, check: checkDate},
		{name: "until", text: &b.Until, required: true, check: checkDate},
		{name: "on", text: &b.On, check: label.CheckSelector},
		{name: "reason", text: &b.Reason},
	}
}

func withheldKeys(w *model.WithholdRequest) []key {
	check := func(string) error { return patch.CheckWithheld(VersionOf(*w)) }
	return []key{
		{name: "package", text: &w.Package, required: true, check: check},
		{name: "version", text: &w.Version, check: check},
		{name: "reason", text: &w.Reason, required: true},
	}
}

func backupKeys(b *model.BackupSchedule) []key {
	return []key{{name: "every", text: &b.Every, check: checkDuration}, {name: "at", text: &b.At}, {name: "keep", number: &b.Keep}}
}

func receiverKeys(r *model.SetupReceiver) []key {
	file := "secrets/receiver-" + r.Name
	return []key{
		{name: "name", text: &r.Name, required: true},
		{name: "url-file", text: &r.URL, secret: &secret{exported: file + ".url"}},
		{name: "secret-file", text: &r.Secret, secret: &secret{exported: file + ".key", has: &r.Signed}},
		{name: "events", list: &r.Events, check: checkEvent},
	}
}

func alertKeys(a *model.SetupAlerts) []key {
	file := "secrets/alerts-" + a.Name
	return []key{
		{name: "name", text: &a.Name, required: true},
		{name: "url-file", text: &a.URL, secret: &secret{exported: file + ".url"}},
		{name: "ca-file", text: &a.CA, secret: &secret{exported: file + ".pem", has: &a.HasCA, whole: true}},
		{name: "header-file", text: &a.Header, secret: &secret{exported: file + ".header", has: &a.HasHeader, whole: true}},
		{name: "query", text: &a.Query, required: true},
		{name: "on", text: &a.On, check: label.CheckSelector},
	}
}

func checkWindow(text string) error {
	text, err := timetext.NormalWindow(text)
	if err == nil {
		_, err = timetext.ParseWindow(text)
	}
	return err
}

func checkDuration(text string) error {
	if _, err := timetext.Duration(text); err != nil {
		return fmt.Errorf("%.70q is not a duration: write one such as 90s, 12h, 3 days or 1w", text)
	}
	return nil
}

// checkDate also refuses a date such as "tomorrow", which every apply would move.
func checkDate(text string) error {
	now := time.Now()
	date, _, err := timetext.Date(text, time.UTC, now)
	if err != nil {
		return err
	}
	if later, _, _ := timetext.Date(text, time.UTC, now.AddDate(2, 0, 0)); !later.Equal(date) {
		return fmt.Errorf("%.70q depends on when the file is applied: write a whole date, such as %s", text, date.Format(time.DateOnly))
	}
	return nil
}

func checkEvent(text string) error {
	if !slices.Contains(model.NoticeTypes(), text) {
		return unknown("event", text, model.NoticeTypes())
	}
	return nil
}
