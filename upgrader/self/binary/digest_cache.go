package binary

import (
	"fmt"
	"os"
	"sync"
)

// ImageCache remembers the images of a few files, by FileID, until they change. It is safe for concurrent use, and
// the zero value is empty.
type ImageCache struct {
	mu     sync.Mutex // guards images
	images map[FileID]string
}

// cacheSize is enough for a binary, its sidecar files and a few replaced ones.
const cacheSize = 16

// Of returns the image of the regular file at path.
func (c *ImageCache) Of(path string) (string, error) {
	id, regular, err := IdentifyPath(path)
	if err != nil {
		return "", err
	}
	if !regular {
		return "", fmt.Errorf("%s is not a regular file any more", path)
	}
	return c.of(id, func() (string, error) { return ImageOf(path) })
}

// ImageOfFile returns the image of an open file. On a cache miss it reads from the current offset.
func (c *ImageCache) OfFile(f *os.File) (string, error) {
	id, err := Identify(int(f.Fd()))
	if err != nil {
		return "", fmt.Errorf("hash an executable: %w", err)
	}
	return c.of(id, func() (string, error) { return ImageOfFile(f) })
}

// Learn caches an image that the caller already knows.
func (c *ImageCache) Learn(id FileID, image string) {
	c.of(id, func() (string, error) { return image, nil })
}

func (c *ImageCache) of(id FileID, hash func() (string, error)) (string, error) {
	c.mu.Lock()
	defer c.mu.Unlock() // held while hashing, so that concurrent callers hash a file once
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
