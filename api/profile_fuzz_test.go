package api

import (
	"bytes"
	"encoding/json"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/theseusd/theseus/api/rest"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// Any accepted request becomes a log entry that every member can decode, and survives a round trip.
func FuzzChanges(f *testing.F) {
	f.Add([]byte(`{"Changes": [{"Profile": "p", "Key": "k", "Was": 1, "Now": 2}]}`))
	f.Add([]byte(`{"Changes": [{"Profile": "p", "Key": "k", "Now": {"a": [1e400, null]}}, {"Profile": "q", "Key": "k", "Was": "x"}]}`))
	f.Add([]byte(`{"Changes": [{"Profile": "p", "Key": "k", "Was": null, "Now": null}]}`))
	f.Add([]byte(`{"Changes": []}`))
	table, cluster := fsm.NewTable(), model.Cluster{Version: "1.0.0", Level: fsm.Level}
	var all fsm.ParamsChange
	var refused error
	router := rest.New(slog.New(slog.DiscardHandler), func(err error) error { return err })
	router.Patch("/", router.Endpoint(func(_ http.Header, r *http.Request) (int, any, error) {
		all, refused = readChanges(r)
		return http.StatusOK, rest.Empty{}, nil
	}).WithBody())
	read := func(body []byte) (fsm.ParamsChange, error) {
		router.ServeHTTP(httptest.NewRecorder(), httptest.NewRequest(http.MethodPatch, "/", bytes.NewReader(body)))
		return all, refused
	}
	f.Fuzz(func(t *testing.T, body []byte) {
		all, err := read(body)
		if err != nil {
			if model.KindOf(err) == "" {
				t.Fatalf("no problem: %v", err)
			}
			return
		}
		if err := table.Gate(fsm.New(fsm.OpParamsChange, all).Encode(), cluster); err != nil {
			t.Errorf("no member could read it: %v", err)
		}
		type change struct {
			Profile, Key string
			Was, Now     json.RawMessage `json:",omitempty"`
		}
		var q struct{ Changes []change }
		for _, c := range all.Changes {
			q.Changes = append(q.Changes, change(c))
		}
		raw, err := json.Marshal(q)
		if err != nil {
			t.Fatal(err)
		}
		again, err := read(raw)
		if err != nil || len(again.Changes) != len(all.Changes) {
			t.Fatalf("sent again as %s: %v", raw, err)
		}
		once, _ := json.Marshal(all)
		twice, _ := json.Marshal(again)
		if !bytes.Equal(once, twice) {
			t.Errorf("changed from %s to %s", once, twice)
		}
	})
}
