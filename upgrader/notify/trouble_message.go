package notify

import (
	"crypto/rand"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
)

const (
	namesInText = 10
	namesInData = 100 // capped because the outbox stores 200 messages in one record
)

// words holds the message fragments for one kind of trouble. Host names are appended to start and end.
type words struct{ start, end, inspect string }

func wordsFor(kind, service string) words {
	show := "theseus service show " + service
	switch kind {
	case model.NoticePatchNeedsOperator:
		return words{end: "this no longer needs an operator"}
	case model.NoticeMemberDown:
		return words{"theseusd is down on ", "theseusd is up again on ", "theseus status"}
	case model.NoticeServiceUnhealthy:
		return words{service + " is unhealthy on ", service + " is healthy again on ", show}
	case model.NoticeServiceDrift:
		return words{service + " has drifted from its package on ", service + " matches its package again on ", show}
	}
	return words{"the scheduled backup failed", "scheduled backups succeed again", "theseus backup schedule show"}
}

// opening returns a new trouble for subjects of the same kind and service, and the message that announces it.
func opening(cluster string, subjects []troubleSubject, seen map[troubleSubject]condition, now time.Time) (model.Trouble, model.Notice) {
	first := subjects[0]
	if first.call != "" {
		return callOpening(cluster, seen[first].call, now)
	}
	one := model.Trouble{ID: newID(), Type: first.kind, Service: first.service, Since: model.Stamp(now)}
	for _, s := range subjects {
		if s.member != "" {
			one.Hosts = append(one.Hosts, model.TroubledHost{ID: s.member, Name: seen[s].name})
		}
	}
	w, reason := wordsFor(one.Type, one.Service), ledger.Brief(errors.New(seen[first].reason))
	one.Text = w.start + natural.List(namesOf(one, ""), namesInText)
	switch {
	case reason == "":
	case len(one.Hosts) == 0:
		one.Text += " " + reason
	case len(one.Hosts) == 1:
		one.Text += ": " + reason
	default:
		one.Text += fmt.Sprintf("; on %s: %s", seen[first].name, reason)
	}
	n := model.Notice{ID: one.ID, Type: one.Type, Text: one.Text + "\nInspect: " + w.inspect, About: dataOf(cluster, one)}
	n.About.Reason = reason
	return one, n
}

// ending returns the message for a trouble that has ended.
func ending(cluster string, one model.Trouble, seen map[troubleSubject]condition) model.Notice {
	w := wordsFor(one.Type, one.Service)
	var parts []string
	for _, how := range []struct{ ended, text string }{
		{recovered, w.end}, {released, one.Service + " was released on "}, {removed, "removed from the cluster: "},
	} {
		if names := namesOf(one, how.ended); len(names) > 0 {
			parts = append(parts, how.text+natural.List(names, namesInText))
		}
	}
	if len(one.Hosts) == 0 {
		parts = []string{w.end}
		if seen[subjectOf(one, "")].state == gone {
			parts = []string{"the failing backup schedule was removed"}
		}
	}
	return model.Notice{ID: newID(), Type: model.TroubleTypes()[one.Type], About: dataOf(cluster, one),
		Text: fmt.Sprintf("%s\nResolved: %s", strings.Join(parts, "; "), one.Text)}
}

func newID() string { return "msg_" + rand.Text() }

func dataOf(cluster string, one model.Trouble) model.NoticeData {
	d := model.NoticeData{Cluster: cluster, Service: one.Service, Trouble: one.ID}
	if len(one.Hosts) == 1 {
		d.Member = one.Hosts[0].Name
		return d
	}
	for _, h := range one.Hosts[:min(len(one.Hosts), namesInData)] {
		d.Members = append(d.Members, h.Name)
	}
	return d
}

// namesOf returns the names of the trouble's hosts that ended with the given result.
func namesOf(one model.Trouble, ended string) (names []string) {
	for _, h := range one.Hosts {
		if h.Ended == ended {
			names = append(names, h.Name)
		}
	}
	return names
}
