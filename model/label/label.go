// Package label checks the labels of hosts, and selects hosts by labels or names.
package label

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/theseusd/theseus/internal/text/lazyregexp"
	"github.com/theseusd/theseus/model"
)

// Limit is the number of labels that a host may have.
const Limit = 32

var word = lazyregexp.New(`^[A-Za-z0-9]([A-Za-z0-9._/-]{0,61}[A-Za-z0-9])?$`)

// CheckWord returns an error unless text can be the name or the value of a label.
func CheckWord(text string) error {
	if word.MatchString(text) {
		return nil
	}
	return fmt.Errorf("%.70q cannot be a label's name or value: use 1 to 63 ASCII letters and digits, with . _ - or / between them", text)
}

// Parse splits NAME=VALUE.
func Parse(text string) (name, value string, err error) {
	name, value, found := strings.Cut(text, "=")
	if !found {
		return "", "", fmt.Errorf("%.70q is not a label: write NAME=VALUE, such as env=staging", text)
	}
	if err := CheckWord(name); err != nil {
		return "", "", err
	}
	return name, value, CheckWord(value)
}

// Join returns labels in the form of a selector.
func Join(labels model.Labels) string {
	var all []string
	for _, name := range slices.Sorted(maps.Keys(labels)) {
		all = append(all, name+"="+labels[name])
	}
	return strings.Join(all, ",")
}

// selectorLimit is the longest selector in bytes.
const selectorLimit = 8 << 10

// Select returns the sorted IDs of the members that a selector matches. A selector is a list with commas: of hosts'
// names or IDs, or of labels that a host must all have. One that matches nothing is an error.
func Select(selector string, members map[string]model.Member, labels map[string]model.Labels) (ids []string, err error) {
	terms, err := termsOf(selector)
	if err != nil {
		return nil, err
	}
	if strings.Contains(selector, "=") {
		ids, err = labelled(terms, members, labels)
	} else {
		ids, err = named(terms, members)
	}
	slices.Sort(ids)
	return slices.Compact(ids), err
}

// Matches reports whether a valid selector includes a host. Its other names need not be those of members.
func Matches(selector string, m model.Member, labels model.Labels) bool {
	terms, _ := termsOf(selector)
	if !strings.Contains(selector, "=") {
		return slices.Contains(terms, m.Name) || slices.Contains(terms, m.ID)
	}
	return !slices.ContainsFunc(terms, func(term string) bool {
		name, value, _ := strings.Cut(term, "=")
		return labels[name] != value
	})
}

// CheckSelector returns an error if a selector is malformed.
func CheckSelector(selector string) error {
	_, err := termsOf(selector)
	return err
}

func termsOf(selector string) ([]string, error) {
	if len(selector) > selectorLimit {
		return nil, fmt.Errorf("the selector has %d bytes, and the limit is %d: give the hosts a label", len(selector), selectorLimit)
	}
	terms := strings.Split(selector, ",")
	byLabel := strings.Contains(selector, "=")
	for i, term := range terms {
		terms[i] = strings.TrimSpace(term)
		if terms[i] == "" || strings.Contains(term, "=") != byLabel {
			return nil, fmt.Errorf("%.70q is not a selector: write either names, as in n1,n2, or labels, as in env=staging,role=db", selector)
		}
		if _, _, err := Parse(terms[i]); byLabel && err != nil {
			return nil, err
		}
	}
	return terms, nil
}

func labelled(terms []string, members map[string]model.Member, labels map[string]model.Labels) ([]string, error) {
	ids := slices.Collect(maps.Keys(members))
	for _, term := range terms {
		name, value, _ := strings.Cut(term, "=")
		ids = slices.DeleteFunc(ids, func(id string) bool { return labels[id][name] != value })
	}
	if len(ids) == 0 {
		return nil, fmt.Errorf("no host has %.200s: `theseus host list` shows the labels, and `theseus host label` sets them",
			strings.Join(terms, " and "))
	}
	return ids, nil
}

func named(terms []string, members map[string]model.Member) (ids []string, err error) {
	known := map[string]string{}
	for id, m := range members {
		known[m.Name] = id
		known[id] = id
	}
	for _, term := range terms {
		if known[term] == "" {
			return nil, fmt.Errorf("there is no host %.70q: `theseus host list` names the hosts; write a label as NAME=VALUE", term)
		}
		ids = append(ids, known[term])
	}
	return ids, nil
}

// Scheduled returns the IDs of a schedule's first hosts, and of its others. A start reports a selector that matches nothing.
func Scheduled(schedule model.PatchSchedule, members map[string]model.Member, labels map[string]model.Labels) (first, others []string) {
	options := cmp.Or(schedule.Options, &model.PatchOptions{})
	all := slices.Sorted(maps.Keys(members))
	if options.On != "" {
		all, _ = Select(options.On, members, labels)
	}
	named, _ := Select(options.First, members, labels)
	for _, id := range all {
		switch {
		case slices.Contains(options.Exclude, id), slices.Contains(options.Exclude, members[id].Name):
		case options.First != "" && slices.Contains(named, id):
			first = append(first, id)
		default:
			others = append(others, id)
		}
	}
	return first, others
}
