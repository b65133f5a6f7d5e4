package digest

import (
	"fmt"
	"os"
	"sync"
)

// Cache remembers the images of a few files until they change, under whatever names. It may be
// used at any time, and the zero value is empty.
type Cache struct {
	mu     sync.Mutex // held for images
	images map[FileID]string
}

// cacheSize is how many files a Cache remembers: what lies beside an executable, and some that
// were replaced.
const cacheSize = 16

// Of is the image of the regular file at path.
func (c *Cache) Of(path string) (string, error) {
	id, regular, err := IdentifyPath(path)
	if err != nil {
		return "", err
	}
	if !regular {
		return "", fmt.Errorf("%s is not a regular file any more", path)
	}
	return c.of(id, func() (string, error) { return Of(path) })
}

// OfFile is the image of an open file, read from where it stands if it has to be read.
func (c *Cache) OfFile(f *os.File) (string, error) {
	id, err := Identify(int(f.Fd()))
	if err != nil {
		return "", fmt.Errorf("hash an executable: %w", err)
	}
	return c.of(id, func() (string, error) { return OfFile(f) })
}

// Learn records the image of a file that need not be read, because it is known otherwise.
func (c *Cache) Learn(id FileID, image string) {
	c.of(id, func() (string, error) { return image, nil })
}

func (c *Cache) of(id FileID, hash func() (string, error)) (string, error) {
	c.mu.Lock()
	defer c.mu.Unlock() // who wants the same file waits, and need not read it
	if of, known := c.images[id]; known {
		return of, nil
	}
	of, err := hash()
	if err != nil {
		return "", err
	}
	if c.images == nil || len(c.images) >= cacheSize {
		c.images = map[FileID]string{}
	}
	c.images[id] = of
	return of, nil
}
