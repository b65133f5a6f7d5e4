package main

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
)

type verdict string

const (
	failed    verdict = "failed"
	timedOut  verdict = "timed out"
	survived  verdict = "survived"
	unreached verdict = "not reached" // or only with operands for which the change has no effect
)

type result struct {
	Verdict verdict
	Test    string // the test that failed
}

func (r result) killed() bool { return r.Verdict == failed || r.Verdict == timedOut }

// results holds the last result of each mutant, by key.
type results map[string]result

const resultsFile = workDir + "/results.json"

func loadResults(root string) (results, error) {
	all := results{}
	data, err := os.ReadFile(filepath.Join(root, resultsFile))
	if errors.Is(err, os.ErrNotExist) {
		return all, nil
	}
	if err == nil {
		err = json.Unmarshal(data, &all)
	}
	return all, err
}

func (all results) save(root string) error {
	data, err := json.Marshal(all)
	if err != nil {
		return err
	}
	return writeFile(filepath.Join(root, resultsFile), data)
}
