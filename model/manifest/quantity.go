package manifest

import (
	"errors"
	"math"
	"strconv"
	"strings"
	"time"
)

// This file reads and writes the sizes and ages of requirements, also for the manifest of Theseus's own package.

// sizeUnits are the units of a size, largest first.
var sizeUnits = []struct {
	name  string
	bytes int64
}{{"TiB", 1 << 40}, {"GiB", 1 << 30}, {"MiB", 1 << 20}, {"KiB", 1 << 10}}

// ParseSize returns the bytes of a size such as 16GiB.
func ParseSize(text string) (int64, error) {
	for _, u := range sizeUnits {
		number, is := strings.CutSuffix(text, u.name)
		n, err := strconv.ParseInt(strings.TrimRight(number, " "), 10, 64)
		if is && err == nil && n > 0 && n <= math.MaxInt64/u.bytes {
			return n * u.bytes, nil
		}
	}
	return 0, errors.New("it must be a size such as 16GiB, 512MiB or 64KiB")
}

// FormatSize is the inverse of ParseSize. It returns "" unless bytes is a positive number of KiB.
func FormatSize(bytes int64) string {
	for _, u := range sizeUnits {
		if bytes > 0 && bytes%u.bytes == 0 {
			return strconv.FormatInt(bytes/u.bytes, 10) + u.name
		}
	}
	return ""
}

// ParseAge parses a positive duration of whole seconds.
func ParseAge(text string) (time.Duration, error) {
	d, err := time.ParseDuration(text)
	if err != nil || d <= 0 || d%time.Second != 0 {
		return 0, errors.New("it must be a duration such as 24h")
	}
	return d, nil
}

// FormatAge is the inverse of ParseAge. It returns "" for 0.
func FormatAge(d time.Duration) string {
	switch {
	case d <= 0:
		return ""
	case d%time.Hour == 0:
		return strconv.FormatInt(int64(d/time.Hour), 10) + "h"
	case d%time.Minute == 0:
		return strconv.FormatInt(int64(d/time.Minute), 10) + "m"
	}
	return strconv.FormatInt(int64(d/time.Second), 10) + "s"
}
