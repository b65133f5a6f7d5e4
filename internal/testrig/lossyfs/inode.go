package lossyfs

import (
	"math/rand/v2"
	"sync"
	"time"
)

const (
	pageSize   = 4096
	sectorSize = 512 // a disk writes it whole, or not at all
)

type page [pageSize]byte

// state is what an inode has beside its content.
type state struct {
	mode, uid, gid uint32
	size           int64
}

// inode is a file or a directory.
type inode struct {
	number  uint64
	name    string // the last that it got
	links   int
	changed time.Time
	names   map[string]*inode // what is in a directory; nil: it is a file
	dice    *rand.Rand
	syncing sync.Mutex // one sync after the other

	now, synced state
	pages       map[int64]*page // as programs see them; what is not there is zero
	held        map[int64]*page // of pages that were written since the last sync: what the disk has of them
	since       map[int64]*page // the same for a sync that is under way
}

func (i *inode) isDir() bool { return i.names != nil }

// put gives a file another page. Pages are never changed in their place.
func (i *inode) put(at int64, p *page) {
	if i.pages == nil {
		i.pages, i.held = map[int64]*page{}, map[int64]*page{}
	}
	old := i.pages[at]
	for _, on := range []map[int64]*page{i.held, i.since} {
		// A disk writes when it likes: now and then it has the version before this one.
		if _, known := on[at]; on != nil && (!known || i.dice.IntN(4) == 0) {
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

// clearFrom makes everything from a place on zero.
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

// lose loses what was not synced, but for a part of it.
func (i *inode) lose(keep float64) {
	was := i.now
	if i.dice.Float64() >= keep {
		i.now = i.synced
	}
	for at, old := range i.held {
		// What was cut off a file that has its old size again is there.
		back := i.now.size > was.size && (at+1)*pageSize > was.size
		if back || i.dice.Float64() >= keep {
			i.pages[at] = old
		} else if i.dice.IntN(8) == 0 {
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

// torn is a page of which some sectors were written.
func (i *inode) torn(old, written *page) *page {
	p := new(page)
	for at := 0; at < pageSize; at += sectorSize {
		if from := []*page{old, written}[i.dice.IntN(2)]; from != nil {
			copy(p[at:at+sectorSize], from[at:])
		}
	}
	return p
}

func (i *inode) settle() { i.synced, i.held, i.since = i.now, map[int64]*page{}, nil }
