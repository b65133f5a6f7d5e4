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

// Disk is a disk with one file system. It is mounted again after a power cut.
type Disk struct {
	// Forgets names files, as path.Match does, whose syncs do nothing, as if a program had left
	// them out: for tests that want to see that this is found. It is set before the first mount.
	Forgets string

	mu      sync.Mutex // held for what follows, and for every inode
	dice    *rand.Rand
	inodes  map[uint64]*inode
	last    uint64    // number of the last inode
	changes []*change // of names, those that were not synced, in their order
	on      *served   // nil while it has no power
}

const root = 1 // as FUSE numbers it

// New makes an empty disk. What a power cut leaves is drawn from the seed.
func New(seed uint64) *Disk {
	d := &Disk{dice: rand.New(rand.NewPCG(seed, 0)), inodes: map[uint64]*inode{}}
	d.add(&inode{now: state{mode: 0o755}, names: map[string]*inode{}})
	return d
}

func (d *Disk) add(i *inode) *inode {
	d.last++
	i.number, i.dice, i.changed = d.last, d.dice, time.Now()
	i.synced = state{mode: i.now.mode, uid: i.now.uid, gid: i.now.gid}
	d.inodes[i.number] = i
	return i
}

// Cut cuts the power of disks at one moment. Whoever still works on them gets errors from
// then on. Each disk draws how much of what was not synced it keeps: nothing, all, or some.
func Cut(disks ...*Disk) {
	for _, d := range disks {
		d.mu.Lock()
		defer d.mu.Unlock()
	}
	for _, d := range disks {
		d.on = nil
		d.lose([]float64{0, 1, d.dice.Float64()}[d.dice.IntN(3)])
	}
}

// Disconnect is the end of all programs at one moment, while the disk keeps its power: what they
// have written is there for the next ones. What they did not sync can still be lost.
func (d *Disk) Disconnect() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.on = nil
}

// lose loses what was not synced, but for a part of it.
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

// Settle takes everything that is there for synced.
func (d *Disk) Settle() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.changes = nil
	for _, i := range d.inodes {
		i.settle()
	}
}

// A sync takes as long as that of a disk, so that programs do something meanwhile.
const syncTakes = time.Millisecond

// sync makes what is in an inode last, as it is when the sync begins.
func (s *served) sync(number uint64) error {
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

	time.Sleep(syncTakes)

	s.disk.mu.Lock()
	defer s.disk.mu.Unlock()
	if s.disk.on != s {
		return syscall.EIO
	}
	i.synced, i.held, i.since = begun, i.since, nil
	s.disk.syncNames(names)
	return nil
}
