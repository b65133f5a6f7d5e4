package lab

import (
	"crypto/sha256"
	"encoding/hex"
	"io"
	"os"
	"sync"
	"syscall"
	"time"
)

// fileState identifies the content of a file: every write changes the ctime.
type fileState struct {
	device, inode uint64
	size          int64
	changed       syscall.Timespec
}

// ctimeGrain exceeds the granularity of ctime. A newer file could be rewritten without changing its ctime, so
// its digest is not cached.
const ctimeGrain = 2 * time.Second

// images caches digests: tests compare the same binaries many times.
var images = struct {
	sync.Mutex
	of map[fileState]string
}{of: map[fileState]string{}}

// FileImage returns a file's digest as sha256:<hex>.
func FileImage(path string) (string, error) {
	f, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer f.Close()
	var st syscall.Stat_t
	if err := syscall.Fstat(int(f.Fd()), &st); err != nil {
		return "", &os.PathError{Op: "stat", Path: path, Err: err}
	}
	state, settled := fileState{st.Dev, st.Ino, st.Size, st.Ctim}, time.Since(time.Unix(st.Ctim.Unix())) > ctimeGrain
	images.Lock()
	image, cached := images.of[state]
	images.Unlock()
	if cached {
		return image, nil
	}
	h := sha256.New()
	if _, err := io.Copy(h, f); err != nil {
		return "", err
	}
	image = "sha256:" + hex.EncodeToString(h.Sum(nil))
	if settled {
		images.Lock()
		images.of[state] = image
		images.Unlock()
	}
	return image, nil
}
