package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// readReasons returns the keys of the accepted survivors in the selected files.
//
// The package a/b has the file a-b.txt. An entry is one or more mutants as the report prints them,
// followed by an indented reason:
//
//	wave.go limit: n {< to <=} max
//		equivalent: both branches return the same value if n equals max
func readReasons(o options) (map[string]bool, error) {
	accepted := map[string]bool{}
	for _, t := range o.targets {
		path := filepath.Join(o.root, o.reasons, strings.ReplaceAll(t.dir, "/", "-")+".txt")
		data, err := os.ReadFile(path)
		if err != nil && !errors.Is(err, os.ErrNotExist) {
			return nil, err
		}
		unexplained := ""
		for line := range strings.Lines(string(data) + "\n\n") {
			switch text := strings.TrimSpace(line); {
			case text == "" && unexplained != "":
				return nil, fmt.Errorf("%s: %q has no reason; add one on an indented line below it", path, unexplained)
			case text == "" || line[0] == '\t' || line[0] == ' ':
				unexplained = ""
			default:
				unexplained = text
				if file, _, _ := strings.Cut(text, " "); o.only.MatchString(t.dir + "/" + file) {
					accepted[t.dir+"/"+text] = true
				}
			}
		}
	}
	return accepted, nil
}
