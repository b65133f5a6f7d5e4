// Package helper is the root helper: it performs privileged operations on a host and its services
// for an unprivileged theseusd. Callers are trusted only to choose an operation; see SECURITY.md.
// The protocol is in package rootcall.
package helper

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"regexp"
	"slices"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/host/rootcall"
	"github.com/theseusd/theseus/internal/text/strictjson"
	"github.com/theseusd/theseus/model"
)

const (
	maxCalls   = 64 // calls served at once; further callers wait
	maxRequest = 4 << 20
	ioLimit    = time.Minute // time limit for a request, a response, and each part of a package
)

// plainName matches a member name that is safe to pin as THESEUS_MEMBER: it cannot be a path, an option or a
// shell expansion.
var plainName = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9_.:@-]{0,252}$`) })

// Server answers calls on a Unix socket.
type Server struct {
	Root    string // prefix of every host path; "" for none
	Callers []int  // the user IDs that may call
	Log     *slog.Logger
	Self    rootcall.Identity
}

// Serve finishes interrupted switches and answers calls until ctx ends. It then waits for the
// switches that are under way.
func (s Server) Serve(ctx context.Context, l *net.UnixListener) error {
	var calls sync.WaitGroup
	defer calls.Wait()
	defer context.AfterFunc(ctx, func() { l.Close() })()
	s.resumeAll(ctx, &calls)
	slots := make(chan struct{}, maxCalls)
	for {
		slots <- struct{}{}
		conn, err := l.AcceptUnix()
		if err != nil {
			if ctx.Err() != nil {
				return nil
			}
			return err
		}
		calls.Go(func() {
			defer func() { <-slots }()
			defer conn.Close()
			s.serve(ctx, conn)
		})
	}
}

// resumeAll finishes the switches that the helper's death interrupted, without waiting for theseusd.
func (s Server) resumeAll(ctx context.Context, calls *sync.WaitGroup) {
	all, err := records.OpenLocal(host.Config{Root: s.Root}).Services(ctx)
	if err != nil {
		s.Log.Error("list the services", "error", err)
	}
	for _, service := range all {
		if service.Switching {
			q := rootcall.Request{Operation: rootcall.OpResume, Services: []string{service.Name}}
			calls.Go(func() { s.answer(ctx, q, &call{}) })
		}
	}
}

// call is one connection.
type call struct {
	conn   *net.UnixConn
	in     *bufio.Reader
	caller int // process ID
}

func (s Server) serve(ctx context.Context, conn *net.UnixConn) {
	c := &call{conn: conn, in: bufio.NewReader(conn)}
	defer context.AfterFunc(ctx, func() { conn.CloseRead() })()
	err := s.checkCaller(c)
	var q rootcall.Request
	if err == nil {
		q, err = c.readRequest()
	}
	switch {
	case err == io.EOF: // the caller only checked that the helper is there
		return
	case err != nil:
		s.Log.Warn("refused a call", "error", err)
		c.respond(failed(err))
		return
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	if q.Limit > 0 {
		ctx, cancel = context.WithTimeout(ctx, q.Limit)
		defer cancel()
	}
	if !q.Operation.SendsPackage() {
		go func() { // cancel the command if the caller disconnects; a switch ignores this
			c.in.ReadByte()
			cancel()
		}()
	}
	c.respond(s.answer(ctx, q, c))
}

func (s Server) checkCaller(c *call) error {
	raw, err := c.conn.SyscallConn()
	if err != nil {
		return err
	}
	var peer *unix.Ucred
	controlErr := raw.Control(func(fd uintptr) { peer, err = unix.GetsockoptUcred(int(fd), unix.SOL_SOCKET, unix.SO_PEERCRED) })
	if err = errors.Join(err, controlErr); err != nil {
		return err
	}
	if c.caller = int(peer.Pid); !slices.Contains(s.Callers, int(peer.Uid)) {
		return model.Problemf(model.Forbidden, "the root helper does not serve user %d: if theseusd runs as that user, name it with --user in theseus-service-helper.service", peer.Uid)
	}
	return nil
}

func (c *call) readRequest() (q rootcall.Request, err error) {
	c.conn.SetReadDeadline(time.Now().Add(ioLimit))
	defer c.conn.SetReadDeadline(time.Time{})
	var line []byte
	for err = bufio.ErrBufferFull; err == bufio.ErrBufferFull; {
		var part []byte
		part, err = c.in.ReadSlice('\n')
		if line = append(line, part...); len(line) > maxRequest {
			return q, model.Problemf(model.TooLarge, "a request to the root helper may have at most %d bytes", maxRequest)
		}
	}
	if err != nil {
		return q, err
	}
	var version struct{ Protocol int }
	if json.Unmarshal(line, &version) == nil && version.Protocol != rootcall.Protocol {
		return q, model.Problemf(model.Refused, "the root helper speaks protocol %d, but theseusd speaks %d: install the deb or rpm of the cluster's version", rootcall.Protocol, version.Protocol)
	}
	if err = strictjson.Decode(line, &q); err == nil && !plainName().MatchString(q.Member) {
		err = fmt.Errorf("a member that manages services needs a name of letters, digits and _.:@-, not %.64q", q.Member)
	}
	if err == nil && ((len(q.Services) == 0) != q.Operation.OfHost() || len(q.Services) > 1 && q.Operation != rootcall.OpInstall) {
		err = fmt.Errorf("the request names %d services, which is the wrong number for its operation", len(q.Services))
	}
	if err != nil {
		return q, model.Problemf(model.Malformed, "the root helper cannot read the request: %.200v", err)
	}
	return q, nil
}

func (c *call) respond(a rootcall.Response) error {
	a.Level = rootcall.HelperLevel
	c.conn.SetWriteDeadline(time.Now().Add(ioLimit))
	return json.NewEncoder(c.conn).Encode(a)
}

// Read reads the bytes of a package.
func (c *call) Read(p []byte) (int, error) {
	c.conn.SetReadDeadline(time.Now().Add(ioLimit))
	return c.in.Read(p)
}

func failed(err error) rootcall.Response {
	return rootcall.Response{Error: err.Error(), Kind: model.KindOf(err)}
}
