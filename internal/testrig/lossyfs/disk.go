// Package lossyfs is a FUSE file system for tests that simulates power cuts. After a cut, each file
// page and directory entry holds either its last synced value or any value written since. It also
// works for programs that cannot be traced.
package lossyfs

import (
	"math/rand/v2"
	"path"
	"sync"
	"syscall"
	"time"
)

// Disk is a simulated disk with one file system. Mount it again after a power cut.
type Disk struct {
	// Forgets is a path.Match pattern of files whose syncs are ignored. Tests use it to check that a missing
	// sync is detected. Set it before the first mount.
	Forgets string

	mu      sync.Mutex // guards the fields below and every inode
	rng     *rand.Rand
	inodes  map[uint64]*inode
	last    uint64    // number of the last inode
	changes []*change // unsynced directory changes, in order
	on      *session  // nil while the disk has no power
}

const root = 1 // FUSE's root inode number

// New returns an empty disk. The seed determines which data survives a power cut.
func New(seed uint64) *Disk {
	d := &Disk{rng: rand.New(rand.NewPCG(seed, 0)), inodes: map[uint64]*inode{}}
	d.add(&inode{now: state{mode: 0o755}, names: map[string]*inode{}})
	return d
}

func (d *Disk) add(i *inode) *inode {
	d.last++
	i.number, i.rng, i.changed = d.last, d.rng, time.Now()
	i.synced = state{mode: i.now.mode, uid: i.now.uid, gid: i.now.gid}
	d.inodes[i.number] = i
	return i
}

// Cut cuts the power of all disks at once. Later operations on them fail. Each disk randomly keeps none, some
// or all of its unsynced data.
func Cut(disks ...*Disk) {
	for _, d := range disks {
		d.mu.Lock()
		defer d.mu.Unlock()
	}
	for _, d := range disks {
		d.on = nil
		d.lose([]float64{0, 1, d.rng.Float64()}[d.rng.IntN(3)])
	}
}

// Disconnect simulates all programs dying at once while the disk keeps power. The next mount sees everything
// written, but a later Cut can still lose unsynced data.
func (d *Disk) Disconnect() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.on = nil
}

// lose discards unsynced data, keeping each piece with probability keep.
func (d *Disk) lose(keep float64) {
	d.loseNames(keep)
	left := map[uint64]*inode{}
	var walk func(*inode)
	walk = func(i *inode) {
		i.links++
		if left[i.number] == nil {
			i.links = 1
			left[i.number] = i
			i.lose(keep)
			for _, below := range i.names {
				walk(below)
			}
		}
	}
	walk(d.inodes[root])
	d.inodes = left
}

// Settle marks all data as synced.
func (d *Disk) Settle() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.changes = nil
	for _, i := range d.inodes {
		i.settle()
	}
}

// syncLatency lets programs make progress during a sync, as on a real disk.
const syncLatency = time.Millisecond

// sync makes an inode durable in the state that it has when the sync begins.
func (s *session) sync(number uint64) error {
	i, err := s.find(number)
	if err != nil {
		return err
	}
	if forgets, err := path.Match(s.disk.Forgets, i.name); err != nil || forgets && i.name != "" {
		return err
	}
	i.syncing.Lock()
	defer i.syncing.Unlock()
	s.disk.mu.Lock()
	begun := i.now
	i.since = map[int64]*page{}
	names := s.disk.changesIn(i)
	s.disk.mu.Unlock()

	time.Sleep(syncLatency)

	s.disk.mu.Lock()
	defer s.disk.mu.Unlock()
	if s.disk.on != s {
		return syscall.EIO
	}
	i.synced, i.held, i.since = begun, i.since, nil
	s.disk.syncNames(names)
	return nil
}
