package lab

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/theseusd/theseus/internal/lists"
)

// Traffic is a client of a service that sends one request after another. Read its fields after Stop.
type Traffic struct {
	Stop         func()
	Acknowledged []string // keys
	Failed       int
	Stall        time.Duration // the longest time without an acknowledgement
}

// StartTraffic calls send with the keys 0, 1, 2 and so on until the traffic is stopped.
func StartTraffic(ctx context.Context, send func(key int) error) *Traffic {
	ctx, cancel := context.WithCancel(ctx)
	var sending sync.WaitGroup
	c := &Traffic{Stop: func() { cancel(); sending.Wait() }}
	sending.Go(func() {
		last := time.Now()
		for key := 0; ctx.Err() == nil; key++ {
			err := send(key)
			if c.Stall = max(c.Stall, time.Since(last)); err == nil {
				c.Acknowledged, last = append(c.Acknowledged, fmt.Sprint(key)), time.Now()
			} else {
				c.Failed++
			}
			time.Sleep(20 * time.Millisecond)
		}
	})
	return c
}

// Lost returns the acknowledged keys that are not among the words of listing.
func (c *Traffic) Lost(listing string) []string {
	keys := strings.Fields(listing)
	slices.Sort(keys)
	return lists.Without(c.Acknowledged, func(key string) bool {
		_, found := slices.BinarySearch(keys, key)
		return found
	})
}

// Dialer is Network.Dial, or the DialContext of a net.Dialer.
type Dialer func(ctx context.Context, network, address string) (net.Conn, error)

// EtcdWriter returns a function for StartTraffic that writes to each address in turn, and waits at most a second.
func EtcdWriter(dial Dialer, addresses []string) func(key int) error {
	client := http.Client{Timeout: time.Second, Transport: &http.Transport{DialContext: dial, IdleConnTimeout: 10 * time.Second}}
	return func(key int) error {
		body, err := json.Marshal(map[string][]byte{"key": fmt.Append(nil, key), "value": []byte("x")})
		if err != nil {
			return err
		}
		answer, err := client.Post("http://"+addresses[key%len(addresses)]+"/v3beta/kv/put", "application/json", bytes.NewReader(body))
		if err != nil {
			return err
		}
		defer answer.Body.Close()
		if _, err = io.Copy(io.Discard, answer.Body); answer.StatusCode != http.StatusOK {
			return errors.New(answer.Status)
		}
		return err
	}
}

// RedisWriter returns a function for StartTraffic that keeps its connection to the primary of mymaster. After a
// failed write it asks one Sentinel after another for the primary's address.
func RedisWriter(dial Dialer, sentinels []string) func(key int) error {
	var primary *redisConn
	return func(key int) error {
		if primary == nil {
			sentinel, err := dialRedis(dial, sentinels[key%len(sentinels)])
			if err != nil {
				return err
			}
			defer sentinel.Close()
			ip, err := sentinel.do("sentinel get-master-addr-by-name mymaster", 3)
			if err != nil {
				return err
			}
			if primary, err = dialRedis(dial, ip+":6379"); err != nil {
				return err
			}
		}
		_, err := primary.do(fmt.Sprint("set ", key, " x"), 1)
		if err != nil {
			primary.Close()
			primary = nil
		}
		return err
	}
}

// redisConn sends inline commands.
type redisConn struct {
	net.Conn
	replies *bufio.Reader
}

func dialRedis(dial Dialer, address string) (*redisConn, error) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	c, err := dial(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	return &redisConn{c, bufio.NewReader(c)}, nil
}

// do returns line n of a command's reply, counted from 1.
func (c *redisConn) do(command string, n int) (line string, err error) {
	c.SetDeadline(time.Now().Add(2 * time.Minute))
	_, err = fmt.Fprint(c, command, "\r\n")
	for ; err == nil && n > 0; n-- {
		if line, err = c.replies.ReadString('\n'); strings.HasPrefix(line, "-") {
			err = errors.New(line)
		}
	}
	return strings.TrimSpace(line), err
}
