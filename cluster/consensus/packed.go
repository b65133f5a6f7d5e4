package consensus

import (
	"slices"

	"github.com/hashicorp/raft"
)

// packedVersion is added to the protocol version of an append that has packed chunks. On a release that
// cannot unpack chunks, Raft refuses the resulting version, so packed chunks never reach the log.
const packedVersion = 1000

// appendPacked sends an append with its chunks packed. If the follower cannot unpack them, it resends the
// append with whole chunks.
func (t transport) appendPacked(id raft.ServerID, to raft.ServerAddress, q *raft.AppendEntriesRequest, a *raft.AppendEntriesResponse) error {
	var packed *raft.AppendEntriesRequest
	for i, l := range q.Entries {
		data := t.of.Chunks.For(string(id), l.Data)
		if data == nil {
			continue
		}
		if packed == nil { // copy the entries first, because the log's cache shares them
			own := *q
			own.Entries, own.ProtocolVersion = slices.Clone(q.Entries), q.ProtocolVersion+packedVersion
			packed = &own
		}
		entry := *l
		entry.Data = data
		packed.Entries[i] = &entry
	}
	if packed != nil {
		err := t.NetworkTransport.AppendEntries(id, to, packed, a)
		if err == nil || err.Error() != raft.ErrUnsupportedProtocol.Error() { // compare the text, because the error's type is lost on the network
			return err
		}
		t.of.Chunks.Refuse(string(id))
	}
	return t.NetworkTransport.AppendEntries(id, to, q, a)
}

// unpack restores the whole chunks of an append in place.
func (r receiver) unpack(q *raft.AppendEntriesRequest) error {
	if q.ProtocolVersion < packedVersion {
		return nil
	}
	for _, l := range q.Entries {
		if l.Type != raft.LogCommand || !isPacked(l.Data) {
			continue
		}
		whole, err := r.Chunks.Unpack(l.Data)
		if err != nil {
			r.log.Info("asking the leader for the whole package instead of its changes", "reason", err)
			return raft.ErrUnsupportedProtocol
		}
		l.Data = whole
	}
	q.ProtocolVersion -= packedVersion
	return nil
}
