package rest

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// pointer is a parsed JSON pointer (RFC 6901). The empty pointer is the whole document.
type pointer []string

func parsePointer(text string) (pointer, error) {
	if text != "" && text[0] != '/' {
		return nil, errors.New("it must begin with a slash")
	}
	if strings.Count(text, "~") != strings.Count(text, "~0")+strings.Count(text, "~1") {
		return nil, errors.New("write ~ as ~0, and a slash in a key as ~1")
	}
	p := strings.Split(text, "/")[1:]
	for i, token := range p {
		p[i] = strings.ReplaceAll(strings.ReplaceAll(token, "~1", "/"), "~0", "~")
	}
	return p, nil
}

// get returns the value at p.
func (p pointer) get(doc any) (any, error) {
	for _, token := range p {
		found := false
		switch parent := doc.(type) {
		case map[string]any:
			doc, found = parent[token]
		case []any:
			i, err := arrayIndex(token, len(parent))
			if err != nil {
				return nil, err
			}
			doc, found = parent[i], true
		}
		if !found {
			return nil, fmt.Errorf("there is no key %.64q", token)
		}
	}
	return doc, nil
}

// arrayIndex parses an array index, which must be below limit.
func arrayIndex(token string, limit int) (int, error) {
	i, err := strconv.Atoi(token)
	if err != nil || i < 0 || i >= limit || strconv.Itoa(i) != token {
		return 0, fmt.Errorf("the array has no index %.64q", token)
	}
	return i, nil
}

// split returns the pointer to the parent, and the last token. p must not be empty.
func (p pointer) split() (pointer, string) { return p[:len(p)-1], p[len(p)-1] }

// replace sets the value at p, which must exist, and returns the document.
func (p pointer) replace(doc, value any) (any, error) {
	if _, err := p.get(doc); err != nil || len(p) == 0 {
		return value, err
	}
	up, last := p.split()
	switch parent, _ := up.get(doc); parent := parent.(type) {
	case map[string]any:
		parent[last] = value
	case []any:
		i, _ := strconv.Atoi(last) // get has checked it
		parent[i] = value
	}
	return doc, nil
}

// add sets a member of an object or inserts into an array, and returns the document.
func (p pointer) add(doc, value any) (any, error) {
	if len(p) == 0 {
		return value, nil
	}
	up, last := p.split()
	parent, err := up.get(doc)
	if err != nil {
		return nil, err
	}
	switch parent := parent.(type) {
	case map[string]any:
		parent[last] = value
		return doc, nil
	case []any:
		i := len(parent)
		if last != "-" {
			if i, err = arrayIndex(last, len(parent)+1); err != nil {
				return nil, err
			}
		}
		return up.replace(doc, slices.Insert(parent, i, value))
	}
	return nil, fmt.Errorf("the parent of %.64q is neither an object nor an array", last)
}

// remove deletes the value at p, which must exist, and returns the document.
func (p pointer) remove(doc any) (any, error) {
	if len(p) == 0 {
		return nil, errors.New("the whole document cannot be removed")
	}
	if _, err := p.get(doc); err != nil {
		return nil, err
	}
	up, last := p.split()
	switch parent, _ := up.get(doc); parent := parent.(type) {
	case map[string]any:
		delete(parent, last)
	case []any:
		i, _ := strconv.Atoi(last) // get has checked it
		return up.replace(doc, slices.Delete(parent, i, i+1))
	}
	return doc, nil
}
