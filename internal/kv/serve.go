package kv

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/signal"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/hashicorp/raft"

	"github.com/theseusd/theseus/internal/os/sleep"
)

// requestTimeout is how long a request waits for a leader.
const requestTimeout = 5 * time.Second

// server is a running instance.
type server struct {
	config
	raft   *raft.Raft
	values *table

	caughtUp     atomic.Uint64 // the Raft term in which this leader applied all entries of earlier terms
	firstHealthy func() time.Time
}

func serve(c config) error {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, os.Interrupt)
	defer stop()
	if os.Getenv(supervisedVariable) != "" {
		go func() { // standard input ends when the supervisor dies
			io.Copy(io.Discard, os.Stdin)
			stop()
		}()
	}
	if err := os.MkdirAll(c.data, 0o755); err != nil {
		return err
	}
	listener, err := net.Listen("tcp", c.address)
	if err != nil {
		return err
	}
	s := &server{config: c, values: &table{values: map[string]string{}}, firstHealthy: sync.OnceValue(time.Now)}
	peers := &stream{listener.Addr(), make(chan net.Conn)}
	if s.raft, err = startRaft(c, s.values, peers); err != nil {
		return err
	}
	web := &http.Server{Handler: s.routes(peers), ReadHeaderTimeout: requestTimeout}
	ended := make(chan error, 1)
	go func() { ended <- web.Serve(listener) }()
	fmt.Printf("kv %s listens on %s\n", c.version, c.address)
	select {
	case err := <-ended:
		return err
	case <-ctx.Done():
	}
	// Requests under way may finish. Raft needs no shutdown: its journal is always synced.
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	web.Shutdown(ctx)
	return nil
}

// request is an HTTP request with its body read.
type request struct {
	*http.Request
	body string
}

// handler returns a status and a text.
type handler func(context.Context, request) (int, string)

func (h handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, 1<<20))
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	ctx, cancel := context.WithTimeout(r.Context(), requestTimeout)
	defer cancel()
	status, text := h(ctx, request{r, string(body)})
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	w.WriteHeader(status)
	io.WriteString(w, text)
}

func outcome(err error) (int, string) {
	if err != nil {
		return http.StatusServiceUnavailable, err.Error()
	}
	return http.StatusOK, ""
}

func (s *server) routes(peers *stream) http.Handler {
	mux := http.NewServeMux()
	mux.Handle("GET /raft", peers)
	for pattern, h := range map[string]handler{
		"PUT /keys/{key}": s.onLeader(s.write),
		"GET /keys/{key}": s.onLeader(s.read),
		"GET /keys":       s.onLeader(s.read),
		"GET /index":      s.onLeader(s.index),
		"GET /version":    s.reportVersion,
		"GET /health":     s.health,
		"GET /ready":      s.ready,
		"GET /leader":     s.leads,
		"POST /hand-over": s.transfer,
	} {
		mux.Handle(pattern, h)
	}
	return mux
}

// retry repeats attempt until it returns a status other than 503, or ctx ends.
func retry(ctx context.Context, attempt func() (int, string)) (int, string) {
	for {
		status, text := attempt()
		if status != http.StatusServiceUnavailable {
			return status, text
		}
		if !sleep.For(ctx, 20*time.Millisecond) {
			return status, text
		}
	}
}

// onLeader runs h here if this instance leads, and else forwards the request. It retries while
// the leader changes, so a write may be applied twice.
func (s *server) onLeader(h handler) handler {
	return func(ctx context.Context, r request) (int, string) {
		if r.URL.Query().Has("forwarded") {
			return h(ctx, r)
		}
		return retry(ctx, func() (int, string) {
			if s.raft.State() == raft.Leader {
				return h(ctx, r)
			}
			return s.forward(ctx, r.Method, r.URL.EscapedPath(), r.body)
		})
	}
}

func (s *server) forward(ctx context.Context, method, path, body string) (int, string) {
	_, leader := s.raft.LeaderWithID()
	if leader == "" {
		return outcome(errors.New("there is no leader"))
	}
	status, text, err := call(ctx, direct, method, "http://"+string(leader)+path+"?forwarded", body)
	if err != nil {
		return outcome(err)
	}
	return status, text
}

func (s *server) write(_ context.Context, r request) (int, string) {
	if strings.Contains(r.PathValue("key"), "\x00") {
		return http.StatusBadRequest, "a key cannot contain NUL"
	}
	return outcome(s.raft.Apply([]byte(r.PathValue("key")+"\x00"+r.body), requestTimeout).Error())
}

// verifyLeader succeeds if this instance is the leader and has applied every acknowledged write.
func (s *server) verifyLeader() error {
	if term := s.raft.CurrentTerm(); s.caughtUp.Load() != term {
		if err := s.raft.Barrier(requestTimeout).Error(); err != nil {
			return err
		}
		s.caughtUp.Store(term)
	}
	return s.raft.VerifyLeader().Error()
}

// read returns one value, or all values as a JSON object.
func (s *server) read(_ context.Context, r request) (int, string) {
	if err := s.verifyLeader(); err != nil {
		return outcome(err)
	}
	if key := r.PathValue("key"); key != "" {
		if value, found := s.values.get(key); found {
			return http.StatusOK, value
		}
		return http.StatusNotFound, "no such key"
	}
	text, err := json.Marshal(s.values.all())
	if err != nil {
		return outcome(err)
	}
	return http.StatusOK, string(text)
}

func (s *server) index(context.Context, request) (int, string) {
	if err := s.verifyLeader(); err != nil {
		return outcome(err)
	}
	return http.StatusOK, strconv.FormatUint(s.raft.AppliedIndex(), 10)
}
