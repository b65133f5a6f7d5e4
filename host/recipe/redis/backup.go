package redis

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/theseusd/theseus/internal/os/durable"
)

// backup fetches a snapshot as a replica does. The library has no call for that.
func backup(ctx context.Context, s *server) error {
	conn, err := s.dial(ctx)
	if err != nil {
		return serverKind.explain(s.in, err)
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	replies := bufio.NewReader(conn)
	send := func(words ...string) (line string, err error) {
		request := fmt.Sprintf("*%d\r\n", len(words))
		for _, w := range words {
			request += fmt.Sprintf("$%d\r\n%s\r\n", len(w), w)
		}
		// The server sends empty lines while it prepares the snapshot.
		for _, err = io.WriteString(conn, request); err == nil && line == ""; line = strings.TrimSpace(line) {
			line, err = replies.ReadString('\n')
		}
		return line, err
	}
	// SYNC reports a failure of these.
	if s.user != "" {
		send("auth", s.user, s.password)
	} else if s.password != "" {
		send("auth", s.password)
	}
	send("replconf", "capa", "eof")
	send("replconf", "rdb-only", "1")
	header, err := send("sync")
	if err == nil {
		err = durable.Write(filepath.Join(s.in.Getenv("THESEUS_BACKUP"), "dump.rdb"), 0o600, func(w io.Writer) error { return copySnapshot(w, replies, header) })
	}
	if err != nil {
		return fmt.Errorf("fetch a snapshot with SYNC: %w", err)
	}
	return nil
}

// copySnapshot copies the data that follow a header, which is $LENGTH, or $EOF:MARK for data that end with MARK.
func copySnapshot(w io.Writer, r io.Reader, header string) error {
	mark, marked := strings.CutPrefix(header, "$EOF:")
	if !marked {
		length, err := strconv.ParseInt(strings.TrimPrefix(header, "$"), 10, 64)
		if err != nil {
			return errors.New(strings.TrimPrefix(header, "-"))
		}
		_, err = io.CopyN(w, r, length)
		return err
	}
	buffer, held := make([]byte, 64<<10), 0
	for {
		n, readErr := r.Read(buffer[held:])
		data := buffer[:held+n]
		end := max(len(data)-len(mark), 0)
		if _, err := w.Write(data[:end]); err != nil || bytes.Equal(data[end:], []byte(mark)) {
			return err
		}
		if readErr != nil {
			return fmt.Errorf("the snapshot is incomplete: %w", readErr)
		}
		held = copy(buffer, data[end:])
	}
}
