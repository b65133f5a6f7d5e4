package codec

import (
	"bytes"
	"reflect"

	lru "github.com/hashicorp/golang-lru/v2"
)

// The code in memo*.go caches the decoded values of JSON records. A value is found only by the exact bytes of its record, so
// the cache is never stale, whichever store or transaction the bytes come from.

// Cache holds two versions of each record, because readers see the old one while a transaction writes the new one.
// Only Lend shares memory with its caller. It is safe for concurrent use.
type Cache struct {
	records *lru.Cache[string, [2]cachedVersion]
}

type cachedVersion struct {
	raw   []byte
	value reflect.Value
	exact bool // value encodes as raw, which need not hold for a decoded value
}

// NewCache returns a Cache for a number of records, which must be positive.
func NewCache(records int) *Cache {
	c, err := lru.New[string, [2]cachedVersion](records)
	if err != nil {
		panic(err)
	}
	return &Cache{c}
}

// Load sets the value that into points to as if it had decoded raw, and reports whether it could.
func (c *Cache) Load(key, raw []byte, into any) bool {
	if !c.Lend(key, raw, into) {
		return false
	}
	to := reflect.ValueOf(into).Elem()
	copyPlanOf(to.Type()).detach(to, false)
	return true
}

// Lend is like Load, but the value shares its memory with the cache, and must not be changed.
func (c *Cache) Lend(key, raw []byte, into any) bool {
	to := reflect.ValueOf(into).Elem()
	versions, _ := c.records.Get(string(key))
	for _, v := range versions {
		if v.value.IsValid() && v.value.Type() == to.Type() && bytes.Equal(v.raw, raw) {
			to.Set(v.value)
			return true
		}
	}
	return false
}

// Encodes reports whether the value that from points to is known to encode as raw. It is faster than to encode the value.
func (c *Cache) Encodes(key, raw []byte, from any) bool {
	versions, _ := c.records.Peek(string(key))
	for _, v := range versions {
		if v.exact && bytes.Equal(v.raw, raw) {
			return reflect.DeepEqual(v.value.Addr().Interface(), from)
		}
	}
	return false
}

// Decoded stores a value that was decoded from raw.
func (c *Cache) Decoded(key, raw []byte, value any) { c.store(key, raw, value, false) }

// Encoded stores a value that was encoded as raw, unless the encoder may have replaced invalid UTF-8.
func (c *Cache) Encoded(key, raw []byte, value any) {
	if !bytes.Contains(raw, []byte(`\ufffd`)) && !bytes.Contains(raw, []byte("\ufffd")) {
		c.store(key, raw, value, true)
	}
}

func (c *Cache) store(key, raw []byte, value any, encoded bool) {
	from := reflect.Indirect(reflect.ValueOf(value))
	p := copyPlanOf(from.Type())
	if p.lossy {
		return
	}
	own := reflect.New(from.Type()).Elem()
	own.Set(from)
	p.detach(own, encoded)
	versions, _ := c.records.Peek(string(key))
	if !bytes.Equal(versions[0].raw, raw) {
		versions[1] = versions[0]
	}
	exact := encoded && reflect.DeepEqual(own.Interface(), from.Interface())
	versions[0] = cachedVersion{bytes.Clone(raw), own, exact}
	c.records.Add(string(key), versions)
}
