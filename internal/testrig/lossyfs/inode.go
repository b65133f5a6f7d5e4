package lossyfs

import (
	"math/rand/v2"
	"sync"
	"time"
)

const (
	pageSize   = 4096
	sectorSize = 512 // the unit of an atomic write
)

type page [pageSize]byte

// state is an inode's metadata.
type state struct {
	mode, uid, gid uint32
	size           int64
}

// inode is a file or a directory.
type inode struct {
	number  uint64
	name    string // its most recent name
	links   int
	changed time.Time
	names   map[string]*inode // directory entries; nil for a file
	rng     *rand.Rand
	syncing sync.Mutex // serializes syncs

	now, synced state
	pages       map[int64]*page // current content; missing pages are zero
	held        map[int64]*page // on-disk content of the pages written since the last sync
	since       map[int64]*page // like held, but for the pages written since the current sync began
}

func (i *inode) isDir() bool { return i.names != nil }

// put replaces a page of the file. Pages are immutable.
func (i *inode) put(at int64, p *page) {
	if i.pages == nil {
		i.pages, i.held = map[int64]*page{}, map[int64]*page{}
	}
	old := i.pages[at]
	for _, on := range []map[int64]*page{i.held, i.since} {
		// The kernel may write back at any time, so sometimes the previous version reaches the disk.
		if _, known := on[at]; on != nil && (!known || i.rng.IntN(4) == 0) {
			on[at] = old
		}
	}
	if p == nil {
		delete(i.pages, at)
	} else {
		i.pages[at] = p
	}
}

func (i *inode) write(off int64, data []byte) {
	end := off + int64(len(data))
	for len(data) > 0 {
		p := new(page)
		if old := i.pages[off/pageSize]; old != nil {
			*p = *old
		}
		n := copy(p[off%pageSize:], data)
		i.put(off/pageSize, p)
		off, data = off+int64(n), data[n:]
	}
	i.now.size, i.changed = max(i.now.size, end), time.Now()
}

func (i *inode) read(off int64, into []byte) []byte {
	into = into[:max(0, min(int64(len(into)), i.now.size-off))]
	for rest := into; len(rest) > 0; {
		p := i.pages[off/pageSize]
		if p == nil {
			p = new(page)
		}
		n := copy(rest, p[off%pageSize:])
		off, rest = off+int64(n), rest[n:]
	}
	return into
}

func (i *inode) truncate(size int64) {
	if size < i.now.size {
		i.clearFrom(size)
	}
	i.now.size, i.changed = size, time.Now()
}

// clearFrom zeroes the content from offset size on.
func (i *inode) clearFrom(size int64) {
	for at := range i.pages {
		if at*pageSize >= size {
			i.put(at, nil)
		}
	}
	if p := i.pages[size/pageSize]; p != nil {
		cut := new(page)
		copy(cut[:], p[:size%pageSize])
		i.put(size/pageSize, cut)
	}
}

// lose discards unsynced data, keeping each piece with probability keep.
func (i *inode) lose(keep float64) {
	was := i.now
	if i.rng.Float64() >= keep {
		i.now = i.synced
	}
	for at, old := range i.held {
		// If a truncation is lost, the truncated data comes back.
		back := i.now.size > was.size && (at+1)*pageSize > was.size
		if back || i.rng.Float64() >= keep {
			i.pages[at] = old
		} else if i.rng.IntN(8) == 0 {
			i.pages[at] = i.torn(old, i.pages[at])
		}
		if i.pages[at] == nil {
			delete(i.pages, at)
		}
	}
	if i.now.size < was.size {
		i.clearFrom(i.now.size)
	}
	i.settle()
}

// torn returns a partly written page: a random mix of old and new sectors.
func (i *inode) torn(old, written *page) *page {
	p := new(page)
	for at := 0; at < pageSize; at += sectorSize {
		if from := []*page{old, written}[i.rng.IntN(2)]; from != nil {
			copy(p[at:at+sectorSize], from[at:])
		}
	}
	return p
}

func (i *inode) settle() { i.synced, i.held, i.since = i.now, map[int64]*page{}, nil }
