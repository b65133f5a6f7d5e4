package cluster

import (
	"context"
	"encoding/json"
	"io"

	"github.com/theseusd/theseus/cluster/port"
	"github.com/theseusd/theseus/internal/text/strictjson"
	"github.com/theseusd/theseus/model"
)

// answerCalls registers the calls that members make to each other for the cluster itself.
func (n *Node) answerCalls() {
	add, addLimited := applicationHandlers(n.answerAdd)
	for path, answer := range map[string]port.Answer{
		pathPing:              func(context.Context, string, []byte) (any, error) { return n.pong(), nil },
		pathRemoved:           n.answerRemoved,
		pathUnable:            n.answerUnable,
		pathSkipped:           decoded(json.Unmarshal, "decode the skipped-entry request", n.answerSkipped),
		pathLost:              decoded(json.Unmarshal, "decode the leader check", n.answerLost),
		model.ReplicationPath: decoded(json.Unmarshal, "decode the replication request", n.answerLagging),

		pathPropose:   n.answerPropose,
		pathPacked:    n.answerPacked,
		pathAwait:     decoded(json.Unmarshal, "read the index to wait for", n.answerAwait),
		pathReadIndex: n.answerReadIndex,

		pathCertify: decoded(strictjson.Decode, "sign an API certificate", n.answerCertify),
		pathChange:  decoded(strictjson.Decode, "change the API CA", n.answerChange),
		pathTaken:   n.answerTaken,
		pathCopies:  decoded(strictjson.Decode, "share the API CA's key", n.answerCopies),

		pathTransfer:            decoded(strictjson.Decode, "decode the transfer request", n.answerTransfer),
		pathAdd:                 add,
		pathAdd + withMaxVoters: addLimited,
		pathRemove:              decoded(strictjson.Decode, "decode the member request", n.answerRemove),
		pathReplace:             decoded(strictjson.Decode, "decode the member request", n.answerReplace),
		pathRole:                decoded(strictjson.Decode, "decode the change of role", n.answerRole),
	} {
		n.calls.Handle(path, answer)
	}
	join, joinLimited := applicationHandlers(n.answerJoin)
	n.calls.HandleNewcomers(pathJoin, join)
	n.calls.HandleNewcomers(pathJoin+withMaxVoters, joinLimited)
	n.calls.HandleNewcomers(pathDemote, decoded(strictjson.Decode, "decode the member request", n.answerDemote))
	n.calls.HandleNewcomers(pathLeader, n.answerLeader)
	n.calls.WhenTurnedAway(n.turnedAway)
}

// decoded returns the handler of a call whose body is a Q. If the body is malformed, the error begins with what.
func decoded[Q any](decode func([]byte, any) error, what string, answer func(ctx context.Context, peer string, q Q) (any, error)) port.Answer {
	return func(ctx context.Context, peer string, body []byte) (any, error) {
		var q Q
		if err := decode(body, &q); err != nil {
			return nil, model.Problemf(model.Malformed, "%s: %w", what, err)
		}
		return answer(ctx, peer, q)
	}
}

// callLeader makes an idempotent call to whichever member leads. what names the request in errors.
func (n *Node) callLeader(ctx context.Context, what, path string, in, out any) error {
	return n.router.write(ctx, what, func(ctx context.Context, leader string) error {
		return n.calls.Call(ctx, leader, path, in, out)
	})
}

// Call calls a member, possibly this one, and decodes the answer into out, which may be nil. The
// call must be idempotent.
func (n *Node) Call(ctx context.Context, member, path string, in, out any) error {
	if !model.IsUnhurried(ctx) {
		n.raft.Hurry(member)
	}
	return n.calls.Call(ctx, member, path, in, out)
}

// Handle registers the handler for a Call path. Call it during startup.
func (n *Node) Handle(path string, answer func(ctx context.Context, question json.RawMessage) (any, error)) {
	n.calls.Handle(path, func(ctx context.Context, _ string, question []byte) (any, error) { return answer(ctx, question) })
}

// Fetch requests a byte stream that is too large for a Call. The body yields size bytes or an
// error, and the caller closes it.
func (n *Node) Fetch(ctx context.Context, member, path string, in any) (body io.ReadCloser, size int64, err error) {
	return n.calls.Fetch(ctx, member, path, in)
}

// HandleStream registers the handler for a Fetch path. Call it during startup.
func (n *Node) HandleStream(path string, answer func(ctx context.Context, question json.RawMessage) (io.ReadCloser, int64, error)) {
	n.calls.HandleStream(path, answer)
}
