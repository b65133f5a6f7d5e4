package replay

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/export"
	"github.com/theseusd/theseus/store/fsm"
)

// scenarioRestore restores a backup into a new cluster, after an abandoned restore.
func scenarioRestore(int) []fsm.Command {
	const dropped, id = "dropped", "restored"
	records := []export.Record{
		scenarioRecord("profiles", "restored", model.Profile{Name: "restored", Params: map[string]any{"a": 1}}),
		scenarioRecord("users", "admin", model.User{Name: "admin", Role: "admin"}),
	}
	sum := sha256.New()
	for _, r := range records {
		r.Digest(sum)
	}
	return []fsm.Command{
		fsm.New(fsm.OpRestoreBegin, fsm.RestoreBegin{ID: dropped, By: "admin"}),
		fsm.New(fsm.OpRestorePut, fsm.RestorePut{ID: dropped, Records: records[1:]}),
		fsm.New(fsm.OpRestoreDrop, fsm.RestoreRef{ID: dropped}),
		fsm.New(fsm.OpRestoreBegin, fsm.RestoreBegin{ID: id, By: "admin", Backup: model.BackupHeader{Format: export.BackupFormat, Version: scenarioOld}}),
		fsm.New(fsm.OpRestorePut, fsm.RestorePut{ID: id, Records: records[:1]}),
		fsm.New(fsm.OpRestorePut, fsm.RestorePut{ID: id, Have: 1, Records: records[1:]}),
		fsm.New(fsm.OpRestoreCommit, fsm.RestoreCommit{ID: id, Records: len(records), Digest: hex.EncodeToString(sum.Sum(nil)), Cluster: "restored"}),
		fsm.New(fsm.OpBackupMade, fsm.BackupMade{Backup: model.Backup{Name: "drill", Member: "n1"}}),
	}
}

func scenarioRecord(bucket string, key string, value any) export.Record {
	raw, err := json.Marshal(value)
	if err != nil {
		panic(fmt.Sprintf("scenario %s/%s: encode as JSON: %v", bucket, key, err)) // unreachable: these structs always encode
	}
	return export.Record{Bucket: bucket, Key: []byte(key), Value: raw}
}

func scenarioSetUp(level int) []fsm.Command {
	if level < fsm.IdentityLevel {
		return nil
	}
	return []fsm.Command{
		fsm.New(fsm.OpHostState, fsm.HostState{Member: "n2", State: &model.PatchState{Updates: 1, TakenOver: true}}),
		fsm.New(fsm.OpRestoreDismiss, fsm.RestoreDismiss{}),
	}
}
