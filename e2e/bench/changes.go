package main

import (
	"context"
	"errors"
	"os"
	"strconv"
	"strings"

	"github.com/theseusd/theseus/e2e/lab"
)

// changes measures the bytes sent between members for a large tree, and for its next version, in which every
// twentieth file differs in content and size.
func changes(ctx context.Context, b *bench) error {
	const files = 500 * mib / fileSize
	return b.withService(ctx, empty, members, func(c *lab.Cluster) error {
		if err := writeTree(c, files, 1, fileSize); err != nil {
			return err
		}
		first, err := sentBetween(ctx, c, "1.0.1")
		if err != nil {
			return err
		}
		_, err = roll(ctx, c, c.Members[0])
		if err := errors.Join(err, writeTree(c, files, 20, fileSize+700)); err != nil {
			return err
		}
		next, err := sentBetween(ctx, c, "1.0.2")
		if err != nil {
			return err
		}
		t := table{title: "bytes between three members, in percent of two copies of the package"}
		t.add("a tree of 500 MiB", "%.0f %%", first)
		t.aim("its next version, with 5 % of the files changed", "%.1f %%", next, 15)
		t.print(b)
		return nil
	})
}

// sentBetween stages a version of the empty service. It returns the loopback traffic without the upload, as a
// percentage of one full copy per other member.
func sentBetween(ctx context.Context, c *lab.Cluster, version string) (float64, error) {
	file, err := empty.Build(ctx, c, version)
	if err != nil {
		return 0, err
	}
	info, err := os.Stat(file)
	if err != nil {
		return 0, err
	}
	before, errBefore := loopbackBytes()
	_, err = upload(ctx, c, file)
	after, errAfter := loopbackBytes()
	return 100 * float64(after-before-info.Size()) / float64((members-1)*info.Size()), errors.Join(errBefore, err, errAfter)
}

func loopbackBytes() (int64, error) {
	text, err := os.ReadFile("/sys/class/net/lo/statistics/tx_bytes")
	if err != nil {
		return 0, err
	}
	return strconv.ParseInt(strings.TrimSpace(string(text)), 10, 64)
}
