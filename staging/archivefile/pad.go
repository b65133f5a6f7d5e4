package archivefile

import (
	"compress/gzip"
	"io"
)

const (
	padRatio = 50       // half of the default limit
	padStep  = 64 << 10 // bytes of input between two checks of the ratio
)

// counter counts the bytes that it passes on.
type counter struct {
	w io.Writer
	n int64
}

func (c *counter) Write(p []byte) (int, error) {
	n, err := c.w.Write(p)
	c.n += int64(n)
	return n, err
}

// padder pads the compressed data of a file in a tar.gz, to keep its compression ratio below the limit that
// readers accept. A service's tree may compress far better than a program does, for example if it holds a
// file of zeros.
type padder struct {
	file  io.Writer
	gz    *gzip.Writer
	out   *counter // the output of gz
	start int64    // out.n when the file began
	in    int64
}

func (p *padder) Write(b []byte) (written int, err error) {
	for written < len(b) {
		n, err := p.file.Write(b[written:min(len(b), written+int(padStep-p.in%padStep))])
		written, p.in = written+n, p.in+int64(n)
		// Each flush adds an empty deflate block.
		for err == nil && p.in%padStep == 0 && p.out.n-p.start < p.in/padRatio {
			err = p.gz.Flush()
		}
		if err != nil {
			return written, err
		}
	}
	return written, nil
}
