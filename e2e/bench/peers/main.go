// Command peers provides the etcd server and load clients that the benchmarks compare Theseus with.
// It is a separate module, so that Theseus does not depend on etcd.
//
//	peers load [flags]          run clients at full speed and print the results as JSON
//	peers leader-first URL,...  print the URLs, one per line, the leader's first
//	peers [flags]               run an etcd server, with etcd's own flags
package main

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"strings"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/server/v3/etcdmain"
	"go.uber.org/zap"
)

func main() {
	var err error
	switch {
	case len(os.Args) > 1 && os.Args[1] == "load":
		err = load(os.Args[2:])
	case len(os.Args) == 3 && os.Args[1] == "leader-first":
		err = leaderFirst(strings.Split(os.Args[2], ","))
	default:
		etcdmain.Main(os.Args)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "peers:", err)
		os.Exit(1)
	}
}

// tally holds the results of all clients, for the benchmark to read.
type tally struct {
	Took   []time.Duration // latency of each successful request
	Failed int
}

func load(args []string) error {
	flags := flag.NewFlagSet("load", flag.ContinueOnError)
	endpoint := flags.String("endpoint", "", "URL of a member")
	clients := flags.Int("clients", 1, "number of clients, each with its own connection")
	span := flags.Duration("for", time.Second, "how long")
	reads := flags.Bool("reads", false, "linearizable reads in place of writes")
	if err := flags.Parse(args); err != nil {
		return err
	}
	var all []*clientv3.Client
	for range *clients {
		c, err := connect(*endpoint)
		if err != nil {
			return err
		}
		defer c.Close()
		all = append(all, c)
	}
	return json.NewEncoder(os.Stdout).Encode(together(all, *span, *reads))
}

// connect returns a client whose connection is established by one request.
func connect(endpoint string) (*clientv3.Client, error) {
	c, err := clientv3.New(clientv3.Config{
		Endpoints: []string{endpoint},
		TLS:       &tls.Config{InsecureSkipVerify: true}, // the servers use self-signed certificates
		Logger:    zap.NewNop(),
	})
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	if _, err := c.Put(ctx, "count", "0"); err != nil {
		return nil, fmt.Errorf("write to %s: %w", endpoint, err)
	}
	return c, nil
}

func together(all []*clientv3.Client, span time.Duration, reads bool) (t tally) {
	end := time.Now().Add(span)
	var mu sync.Mutex // guards t
	var done sync.WaitGroup
	for i, c := range all {
		done.Go(func() {
			own, failed := repeat(end, c, fmt.Sprintf("count-%d", i), reads)
			mu.Lock()
			defer mu.Unlock()
			t.Took, t.Failed = append(t.Took, own...), t.Failed+failed
		})
	}
	done.Wait()
	return t
}

// repeat sends requests in sequence, and ignores the one in flight at end. end is not used as a deadline,
// because etcd gives up slightly early, which would count as a failure.
func repeat(end time.Time, c *clientv3.Client, key string, reads bool) (took []time.Duration, failed int) {
	ctx, cancel := context.WithDeadline(context.Background(), end.Add(time.Minute))
	defer cancel()
	for n := 0; ; n++ {
		start := time.Now()
		var err error
		if reads {
			_, err = c.Get(ctx, key)
		} else {
			_, err = c.Put(ctx, key, fmt.Sprint(n))
		}
		switch {
		case time.Now().After(end):
			return took, failed
		case err != nil:
			failed++
		default:
			took = append(took, time.Since(start))
		}
	}
}

func leaderFirst(urls []string) error {
	var first, rest []string
	for _, url := range urls {
		c, err := connect(url)
		if err != nil {
			return err
		}
		defer c.Close()
		status, err := c.Status(context.Background(), url)
		if err != nil {
			return err
		}
		if status.Leader == status.Header.MemberId {
			first = append(first, url)
		} else {
			rest = append(rest, url)
		}
	}
	fmt.Println(strings.Join(append(first, rest...), "\n"))
	return nil
}
