package staging

import "runtime"

// heapInUse returns the live heap size in bytes.
func heapInUse() int64 {
	var now runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&now)
	return int64(now.HeapAlloc)
}
