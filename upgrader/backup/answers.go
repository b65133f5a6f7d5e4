package backup

import (
	"context"
	"encoding/json"
	"io"
	"time"

	"github.com/theseusd/theseus/model"
)

// The paths of member-to-member backup requests.
const (
	pathList = "/backups"
	pathFile = "/backups/file"
	pathDrop = "/backups/drop"
	pathKeep = "/backups/keep" // fetch and store a copy of another member's backup
)

// listLimit is the timeout for a member to list its backups.
const listLimit = 5 * time.Second

// nameRequest names a backup.
type nameRequest struct {
	Name string `json:"name"`
}

// keepRequest names a backup, the member that has it, and its digest.
type keepRequest struct {
	Name   string `json:"name"`
	Member string `json:"member"`
	SHA256 string `json:"sha256"`
}

func (k *Keeper) handleList(context.Context, json.RawMessage) (any, error) {
	all, err := k.files.list()
	if err != nil {
		return nil, model.Problemf(model.Conflict, "%v: make that directory readable for theseusd", err)
	}
	for i := range all {
		all[i].Member = k.Self.ID
	}
	return all, nil
}

func (k *Keeper) handleFile(_ context.Context, in json.RawMessage) (io.ReadCloser, int64, error) {
	var q nameRequest
	if err := json.Unmarshal(in, &q); err != nil {
		return nil, 0, model.Problemf(model.Malformed, "decode the backup download request: %v", err)
	}
	return k.files.open(q.Name)
}

func (k *Keeper) handleDrop(_ context.Context, in json.RawMessage) (any, error) {
	var q nameRequest
	if err := json.Unmarshal(in, &q); err != nil {
		return nil, model.Problemf(model.Malformed, "decode the backup removal request: %v", err)
	}
	return struct{}{}, k.files.drop(q.Name)
}

func (k *Keeper) handleKeep(ctx context.Context, in json.RawMessage) (any, error) {
	var q keepRequest
	if err := json.Unmarshal(in, &q); err != nil || !isBackup(q.Name) {
		return nil, model.Problemf(model.Malformed, "decode the backup copy request: %q, %v", q.Name, err)
	}
	return struct{}{}, k.keep(ctx, q)
}
