package store

import (
	"errors"
	"io"
	"maps"
	"slices"

	"github.com/hashicorp/raft"
	bolt "go.etcd.io/bbolt"

	"github.com/theseusd/theseus/store/boltfile"
	"github.com/theseusd/theseus/store/fsm"
)

// outgoing is a snapshot being sent. Its read transactions keep records and packages consistent
// while writes continue.
type outgoing struct {
	header streamHeader
	txs    []*boltfile.Reader // in the order of the header's files

	pipe *io.PipeReader
	done chan struct{}
}

// send starts to stream the records and their packages.
func (n Snapshots) send() (*raft.SnapshotMeta, io.ReadCloser, error) {
	o := &outgoing{done: make(chan struct{})}
	meta, err := n.load(o)
	if err != nil {
		o.end()
		return nil, nil, err
	}
	r, w := io.Pipe()
	o.pipe = r
	go func() {
		defer close(o.done)
		defer o.end()
		w.CloseWithError(pack(w, o.header, o.body))
	}()
	return meta, o, nil
}

// load begins the transactions. The records come first, so every chunk that they refer to is
// already in its package.
func (n Snapshots) load(o *outgoing) (*raft.SnapshotMeta, error) {
	tx, err := n.store.current.records()
	if err != nil {
		return nil, err
	}
	o.add(recordsFile, tx)
	var meta *raft.SnapshotMeta
	var digests []string
	err = tx.Look(func(tx *bolt.Tx) (err error) {
		meta = metaIn(tx)
		digests, err = n.referencedArchives(tx)
		return err
	})
	if err != nil {
		return nil, err
	}
	o.header.Format, o.header.Index, o.header.Term = streamFormat, meta.Index, meta.Term
	for _, digest := range digests {
		tx, err := n.store.current.ReadArchive(digest)
		if errors.Is(err, fsm.ErrNotFound) {
			continue // announced, but no chunk has arrived
		}
		if err != nil {
			return nil, err
		}
		o.add(digest, tx)
	}
	meta.Size = o.header.size()
	return meta, nil
}

// referencedArchives returns the packages that the records, or the log up to their index, refer to.
func (n Snapshots) referencedArchives(tx *bolt.Tx) ([]string, error) {
	digests, err := n.store.log.Stubs(fsm.PositionIn(tx).Index)
	if err != nil {
		return nil, err
	}
	known, err := fsm.NewView(tx).Archives()
	if err != nil {
		return nil, err
	}
	for _, digest := range known {
		digests[digest] = true
	}
	return slices.Sorted(maps.Keys(digests)), nil
}

func (o *outgoing) add(name string, tx *boltfile.Reader) {
	o.txs = append(o.txs, tx)
	o.header.Files = append(o.header.Files, streamFile{Name: name, Size: tx.Size()})
}

func (o *outgoing) body(w io.Writer) error {
	for _, tx := range o.txs {
		if _, err := tx.WriteTo(w); err != nil {
			return err
		}
	}
	return nil
}

func (o *outgoing) end() {
	for _, tx := range o.txs {
		tx.End()
	}
}

// Read reads from the stream.
func (o *outgoing) Read(p []byte) (int, error) { return o.pipe.Read(p) }

// Close aborts the stream and releases the files.
func (o *outgoing) Close() error {
	err := o.pipe.Close()
	<-o.done
	return err
}
