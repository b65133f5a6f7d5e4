package main

import (
	"fmt"
	"strings"
	"time"
)

// Internal timings are read from a member's log and the transcript, which both use this machine's clock.

// firstTimeOf returns the time of the first transcript line that contains what.
func firstTimeOf(transcript []string, what string) (time.Time, error) {
	all, err := timesOf(transcript, what)
	if err != nil {
		return time.Time{}, err
	}
	return all[0], nil
}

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
