package consensus

import (
	"errors"
	"reflect"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

// baseLease is how long the leader of a small cluster stays without an answer from a quorum. A larger cluster adds its grace, so
// that a busy leader does not step down while the voters still wait for it. No read relies on the lease.
const baseLease = time.Second

// setLease changes LeaderLeaseTimeout. Raft reads that setting anew for each check (checkLeaderLease in raft.go), but ReloadConfig
// does not offer it, and a cluster grows while its leader runs. So this writes Raft's own field. The caller holds mu.
func (e *Engine) setLease(lease time.Duration) error {
	field := reflect.ValueOf(e.raft).Elem().FieldByName("conf")
	if !field.IsValid() || field.Type() != reflect.TypeFor[atomic.Value]() {
		return errors.New("change the leader's lease: this version of hashicorp/raft keeps its configuration elsewhere")
	}
	stored := (*atomic.Value)(field.Addr().UnsafePointer())
	conf := stored.Load().(raft.Config)
	conf.LeaderLeaseTimeout = lease
	stored.Store(conf)
	return nil
}
