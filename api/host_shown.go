package api

import (
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/legacy"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/report/view"
)

// This file adds the words for people to the lists of updates, so that the dashboard says the same as the CLI.

type updateWords struct {
	Word  string `json:"word"`
	Shown string `json:"shown"`
}

func wordsFor(u model.JudgedUpdate) updateWords {
	return updateWords{Word: view.UpdateWord(u), Shown: view.UpdateReason(u)}
}

type shownUpdate struct {
	model.PendingUpdate
	updateWords
}

type shownUpdates struct {
	model.HostUpdates
	Updates []shownUpdate `json:"updates"`
}

func showUpdates(all model.HostUpdates) shownUpdates {
	shown := shownUpdates{all, []shownUpdate{}}
	for _, u := range all.Updates {
		shown.Updates = append(shown.Updates, shownUpdate{u, wordsFor(u.JudgedUpdate)})
	}
	return shown
}

type shownApprovalUpdate struct {
	model.ApprovalUpdate
	updateWords
}

type shownApproval struct {
	model.ApprovalList
	Updates []shownApprovalUpdate `json:"updates"`
}

func showApproval(list model.ApprovalList) shownApproval {
	shown := shownApproval{list, []shownApprovalUpdate{}}
	for _, u := range list.Updates {
		shown.Updates = append(shown.Updates, shownApprovalUpdate{u, wordsFor(u.JudgedUpdate)})
	}
	return shown
}

type shownWithheld struct {
	model.Withheld
	Shown   string `json:"shown"`
	Confirm string `json:"confirm"`
}

func showWithheld(entries []model.Withheld) []shownWithheld {
	all := []shownWithheld{}
	for _, entry := range entries {
		all = append(all, shownWithheld{entry, legacy.WithheldCause(entry), fsm.WithheldState(entry.String(), entries).String()})
	}
	return all
}
