package upgrader

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/staging/archivefile"
	"github.com/theseusd/theseus/store"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/node"
	"github.com/theseusd/theseus/upgrader/rollout/sample"
	"github.com/theseusd/theseus/upgrader/stage"
)

// newReceiver returns the upload receiver of a cluster of one.
func newReceiver(t *testing.T) *stage.Receiver {
	return newReceiverWith(t, func(l *soloCluster) node.Cluster { return l })
}

// newReceiverWith is like newReceiver, but wraps the cluster with others.
func newReceiverWith(t *testing.T, others func(*soloCluster) node.Cluster) *stage.Receiver {
	t.Helper()
	s, err := store.Open(t.TempDir(), store.Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Close() })
	l := &soloCluster{store: s}
	l.done(t, fsm.OpClusterInit, fsm.ClusterInit{Cluster: model.Cluster{ID: "c", Version: "1.0.0", Level: fsm.Level}, Admin: model.User{Name: "admin"}})
	l.runs(t, "n1", "1.0.0", sample.OldImage)
	return New(Config{Store: s, Process: idleProcess{}, Cluster: others(l), Self: model.Member{ID: "n1", Name: "n1"}, DataDir: t.TempDir(), Limits: archivefile.DefaultLimits(), Log: slog.New(slog.DiscardHandler)}).Uploads
}

// part returns a request with one part of a user's ten-byte upload.
func part(by, digest string, from int64, text string) stage.Request {
	return stage.Request{Body: strings.NewReader(text), By: by, Digest: digest, Total: 10, Part: &stage.Part{From: from, Until: from + int64(len(text))}}
}

func TestUpload_IsolatedPerUser(t *testing.T) {
	r := newReceiver(t)
	sum := sha256.Sum256([]byte("0123456789"))
	digest := hex.EncodeToString(sum[:])
	send := func(in stage.Request) error {
		_, _, err := r.Stage(t.Context(), in)
		return err
	}
	if err := send(part("ann", digest, 0, "01234")); err != nil {
		t.Fatal(err)
	}
	if err := send(stage.Request{Body: strings.NewReader("garbage"), By: "bob", Digest: digest}); err == nil || !strings.Contains(err.Error(), "not sha256:") {
		t.Errorf("garbage: %v", err)
	}
	for i := range 5 {
		if err := send(part("bob", fmt.Sprintf("%d%063d", i, 0), 0, "x")); err != nil {
			t.Errorf("upload %d of bob: %v", i, err)
		}
	}
	// Ann's upload is complete. It may still be refused for its content, but not for a gap.
	if gap := new(stage.Gap); errors.As(send(part("ann", digest, 5, "56789")), &gap) {
		t.Errorf("ann's upload has a gap: %v", gap)
	}
	var last error
	for i := range 9 {
		last = errors.Join(last, send(part(fmt.Sprint("user ", i), digest, 0, "x")))
	}
	if model.KindOf(last) != model.Conflict || !strings.Contains(last.Error(), "n1 keeps 8 interrupted uploads of other users, the limit") {
		t.Errorf("more uploads than are kept: %v", last)
	}
}

// partialPeer is a member that has the first five bytes of a ten-byte upload.
type partialPeer struct{ *soloCluster }

func (partialPeer) Call(_ context.Context, _, _ string, _, out any) error {
	return json.Unmarshal([]byte(`{"size":5,"total":10}`), out)
}

func (partialPeer) Fetch(context.Context, string, string, any) (io.ReadCloser, int64, error) {
	return io.NopCloser(strings.NewReader("01234")), 5, nil
}

func TestUpload_TotalSizeMustMatchAcrossMembers(t *testing.T) {
	r := newReceiverWith(t, func(l *soloCluster) node.Cluster { return partialPeer{l} })
	in := part("ann", strings.Repeat("ab", 32), 5, "567")
	in.Total = 11
	if _, _, err := r.Stage(t.Context(), in); model.KindOf(err) != model.Malformed || !strings.Contains(err.Error(), "a total of 11 bytes; the first one gave 10") {
		t.Errorf("another total: %v", err)
	}
	in = part("ann", in.Digest, 5, "567")
	if info, came, err := r.Stage(t.Context(), in); err != nil || came != stage.PartTaken || info.Size != 8 {
		t.Errorf("the same total: %+v, %v, %v", info, came, err)
	}
}

func TestUpload_ConcurrencyLimits(t *testing.T) {
	r := newReceiver(t)
	ended := make(chan error)
	var bodies []*io.PipeWriter
	defer func() {
		for _, b := range bodies {
			b.Close()
			<-ended
		}
	}()
	begin := func(by string) {
		body, in := io.Pipe()
		bodies = append(bodies, in)
		go func() {
			_, _, err := r.Stage(t.Context(), stage.Request{Body: body, By: by})
			ended <- err
		}()
		in.Write([]byte("x")) // returns once the upload is being read
	}
	refused := func(by, why string) {
		t.Helper()
		_, _, err := r.Stage(t.Context(), stage.Request{Body: strings.NewReader("x"), By: by})
		if model.KindOf(err) != model.Conflict || !strings.Contains(err.Error(), why) {
			t.Errorf("one more of %s: %v, want %q", by, err, why)
		}
	}
	for range 4 {
		begin("ann")
	}
	refused("ann", "receiving 4 uploads of ann, the limit for one user")
	for range 4 {
		begin("bob")
	}
	refused("cy", "receiving 8 uploads, the limit")
}
