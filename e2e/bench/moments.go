package main

import (
	"fmt"
	"strings"
	"time"
)

// Internal timings are read from the transcript, which uses this machine's clock.

// timesOf returns the times of all transcript lines that contain what, or an error if there is none.
func timesOf(transcript []string, what string) (all []time.Time, err error) {
	for _, line := range transcript {
		stamp, text, _ := strings.Cut(line, " ")
		if !strings.Contains(text, what) {
			continue
		}
		at, err := time.Parse(time.RFC3339Nano, stamp)
		if err != nil {
			return nil, fmt.Errorf("read the transcript: %w", err)
		}
		all = append(all, at)
	}
	if len(all) == 0 {
		return nil, fmt.Errorf("the transcript does not contain %q: %q", what, transcript)
	}
	return all, nil
}
