package backup

import (
	"context"
	"encoding/json"
	"io"
	"time"

	"github.com/theseusd/theseus/model"
)

// What members ask each other of their backups.
const (
	pathList = "/backups"
	pathFile = "/backups/file"
	pathDrop = "/backups/drop"
	pathKeep = "/backups/keep" // fetch and keep one that another member has made
)

// listLimit is how long one member may take to say which backups it has.
const listLimit = 5 * time.Second

// question names a backup.
type question struct {
	Name string `json:"name"`
}

// keepQuestion names a backup, who has it, and its digest.
type keepQuestion struct {
	Name   string `json:"name"`
	Member string `json:"member"`
	SHA256 string `json:"sha256"`
}

func (k *Keeper) answerList(context.Context, json.RawMessage) (any, error) {
	all, err := k.files.list()
	if err != nil {
		return nil, model.Problemf(model.Conflict, "%v: make that directory readable for theseusd", err)
	}
	for i := range all {
		all[i].Member = k.Self.ID
	}
	return all, nil
}

func (k *Keeper) answerFile(_ context.Context, in json.RawMessage) (io.ReadCloser, int64, error) {
	var q question
	if err := json.Unmarshal(in, &q); err != nil {
		return nil, 0, model.Problemf(model.Malformed, "read which backup is asked for: %v", err)
	}
	return k.files.open(q.Name)
}

func (k *Keeper) answerDrop(_ context.Context, in json.RawMessage) (any, error) {
	var q question
	if err := json.Unmarshal(in, &q); err != nil {
		return nil, model.Problemf(model.Malformed, "read which backup is to be removed: %v", err)
	}
	return struct{}{}, k.files.drop(q.Name)
}

func (k *Keeper) answerKeep(ctx context.Context, in json.RawMessage) (any, error) {
	var q keepQuestion
	if err := json.Unmarshal(in, &q); err != nil || !isBackup(q.Name) {
		return nil, model.Problemf(model.Malformed, "read which backup is to be kept: %q, %v", q.Name, err)
	}
	return struct{}{}, k.keep(ctx, q)
}
