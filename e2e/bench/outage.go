package main

import (
	"context"
	"io"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/theseusd/theseus/e2e/lab"
)

// askEvery is the pause between two requests to one instance, and so the resolution of an outage.
const askEvery = 50 * time.Millisecond

// outage is what clients have seen of a release that stops every instance.
type outage struct {
	total   time.Duration // no instance answered
	partial time.Duration // from the first instance's stop to the last one's return
}

// watchOutage requests /health of each instance until the returned function is called. Each instance must answer at
// the beginning and at the end.
func watchOutage(ctx context.Context, n *lab.Network) (end func() outage) {
	transport := &http.Transport{DialContext: n.Dial, DisableKeepAlives: true}
	client := &http.Client{Timeout: time.Minute, Transport: transport}
	ctx, cancel := context.WithCancel(ctx)
	answers := make([][]time.Time, len(n.Hosts))
	var asking sync.WaitGroup
	for i, address := range n.Addresses("8000") {
		answers[i] = []time.Time{time.Now()}
		asking.Go(func() {
			for ctx.Err() == nil {
				if answersOK(client, "http://"+address+"/health") {
					answers[i] = append(answers[i], time.Now())
				}
				time.Sleep(askEvery)
			}
			answers[i] = append(answers[i], time.Now())
		})
	}
	return func() outage {
		cancel()
		asking.Wait()
		return outageOf(answers)
	}
}

func answersOK(client *http.Client, url string) bool {
	response, err := client.Get(url)
	if err != nil {
		return false
	}
	defer response.Body.Close()
	_, err = io.Copy(io.Discard, response.Body)
	return err == nil && response.StatusCode == http.StatusOK
}

// outageOf takes the times of each instance's answers. An instance was down during its longest gap.
func outageOf(answers [][]time.Time) outage {
	var stops, returns []time.Time
	for _, times := range answers {
		longest := 1
		for i := 2; i < len(times); i++ {
			if times[i].Sub(times[i-1]) > times[longest].Sub(times[longest-1]) {
				longest = i
			}
		}
		stops = append(stops, times[longest-1])
		returns = append(returns, times[longest])
	}
	slices.SortFunc(stops, time.Time.Compare)
	slices.SortFunc(returns, time.Time.Compare)
	last := len(answers) - 1
	return outage{total: returns[0].Sub(stops[last]), partial: returns[last].Sub(stops[0])}
}
