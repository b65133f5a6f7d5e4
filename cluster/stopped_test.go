package cluster

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/theseusd/theseus/cluster/datadir"
	"github.com/theseusd/theseus/cluster/pki"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store"
	"github.com/theseusd/theseus/store/fsm"
)

// childVariable makes the test binary run as a member. Only a separate process can be suspended and resumed.
const childVariable = "THESEUS_TEST_MEMBER"

func TestMain(m *testing.M) {
	if raw := os.Getenv(childVariable); raw != "" {
		if err := runChild([]byte(raw)); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		return
	}
	os.Exit(m.Run())
}

type childConfig struct{ Dir, URL, Token string }

// runChild joins a cluster and serves consistent reads until its stdin closes.
func runChild(raw []byte) error {
	var r childConfig
	if err := json.Unmarshal(raw, &r); err != nil {
		return err
	}
	l, err := net.Listen("tcp", "127.0.0.3:0")
	if err != nil {
		return err
	}
	id, err := datadir.LoadIdentity(r.Dir)
	if err != nil {
		return err
	}
	keys, err := pki.OpenKeys(r.Dir)
	if err != nil {
		return err
	}
	s, err := store.Open(r.Dir, store.Options{})
	if err != nil {
		return err
	}
	n, err := Open(context.Background(), Config{Store: s, Keys: keys, Dir: r.Dir, Listener: l, Log: slog.New(slog.DiscardHandler), hold: testTimeout,
		Join: &pki.Invitation{URL: r.URL, Token: r.Token}, Self: model.Member{ID: id.ID, Incarnation: id.Incarnation, Name: "child",
			API: "https://child", Raft: l.Addr().String(), Version: "1.0.0"}})
	if err != nil {
		return err
	}
	reads, err := net.Listen("tcp", "127.0.0.3:0")
	if err != nil {
		return err
	}
	go http.Serve(reads, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if err := n.ReadIndex(r.Context()); err != nil {
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		s.View(func(v *fsm.View) error {
			all, err := v.Profiles()
			for _, p := range all {
				fmt.Fprintln(w, p.Name)
			}
			return err
		})
	}))
	fmt.Println(reads.Addr())
	_, err = io.Copy(io.Discard, os.Stdin)
	return err
}

// child is a member in a separate process.
type child struct {
	process *os.Process
	reads   string
}

func (h *harness) child() *child {
	h.t.Helper()
	token, _, err := h.members[0].node.NewJoinToken(h.ctx(), time.Hour, 0)
	must(h.t, err)
	raw, err := json.Marshal(childConfig{Dir: h.t.TempDir(), URL: h.members[0].api.URL, Token: token})
	must(h.t, err)
	c := exec.Command(os.Args[0])
	c.Env = append(os.Environ(), childVariable+"="+string(raw))
	c.Stderr = h.log
	_, err = c.StdinPipe() // closes when this process exits, which ends the child
	must(h.t, err)
	out, err := c.StdoutPipe()
	must(h.t, err)
	must(h.t, c.Start())
	h.t.Cleanup(func() { c.Process.Kill(); c.Wait() })
	line, err := bufio.NewReader(out).ReadString('\n')
	must(h.t, err)
	return &child{process: c.Process, reads: strings.TrimSpace(line)}
}

// sendRead sends a read request, and returns once the child's kernel has it.
func (c *child) sendRead(t *testing.T) *bufio.Reader {
	t.Helper()
	conn, err := net.Dial("tcp", c.reads)
	must(t, err)
	t.Cleanup(func() { conn.Close() })
	_, err = io.WriteString(conn, "GET / HTTP/1.1\r\nHost: x\r\n\r\n")
	must(t, err)
	return bufio.NewReader(conn)
}

// keepBusy sends the child reads continuously until stop is called. It returns after the first response.
func (c *child) keepBusy(t *testing.T) (stop func()) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	var readers sync.WaitGroup
	reading := make(chan struct{}, 1)
	for range 8 {
		readers.Go(func() {
			for ctx.Err() == nil {
				r, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+c.reads, nil)
				if err != nil {
					t.Error(err)
					return
				}
				answer, err := http.DefaultClient.Do(r)
				if err != nil {
					continue // being stopped
				}
				io.Copy(io.Discard, answer.Body)
				answer.Body.Close()
				select {
				case reading <- struct{}{}:
				default:
				}
			}
		})
	}
	<-reading
	return func() { cancel(); readers.Wait() }
}

func TestReadIndex_ResumedLeaderNotStale(t *testing.T) {
	t.Parallel()
	h := newCluster(t, 2)
	child := h.child()
	for round := range 3 {
		must(t, h.members[0].node.HandOver(h.ctx(), "child"))
		stop := child.keepBusy(t) // so that term requests are in flight when it is suspended
		must(t, child.process.Signal(syscall.SIGSTOP))
		h.leader() // wait for a new leader
		name := fmt.Sprintf("round %d", round)
		h.members[round%2].write(name)
		term := h.leader().node.raft.Term()
		var answers []*bufio.Reader
		for range 50 {
			answers = append(answers, child.sendRead(t))
		}
		must(t, child.process.Signal(syscall.SIGCONT))
		var wg sync.WaitGroup
		var unanswered atomic.Int32
		for _, from := range answers {
			wg.Go(func() {
				err := readFresh(from, name)
				if errors.Is(err, errUnanswered) {
					unanswered.Add(1)
				} else if err != nil {
					t.Error(err)
				}
			})
		}
		wg.Wait()
		stop()
		if unanswered.Load() > 0 {
			if h.members[0].node.raft.Term() == term { // the resumed member may be the leader again
				t.Error(errUnanswered)
			}
			// A busy machine caused another election, so there was briefly no leader.
			eventually(t, "a read through the resumed leader is answered", func() error { return readFresh(child.sendRead(t), name) })
		}
	}
}

var errUnanswered = errors.New("a read through the resumed leader was not answered, though there was a leader to ask")

func readFresh(from *bufio.Reader, want string) error {
	answer, err := http.ReadResponse(from, nil)
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	raw, err := io.ReadAll(answer.Body)
	if err != nil {
		return err
	}
	if answer.StatusCode != http.StatusOK {
		return errUnanswered
	}
	if !slices.Contains(strings.Split(string(raw), "\n"), want) {
		return fmt.Errorf("stale: %q is not among %q", want, raw)
	}
	return nil
}
