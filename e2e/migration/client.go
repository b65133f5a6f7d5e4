package main

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strconv"
)

// pageSize is how many profiles are read and written at once.
const pageSize = 10

// maxConflicts limits how often a page is reread after a conflict.
const maxConflicts = 100

// errConflict means that an item changed between the read and the write.
var errConflict = errors.New("an item changed after it was read")

// client talks to the member that runs the migration.
type client struct {
	http     http.Client
	endpoint string
	token    string
}

type profile struct {
	Name   string
	Params map[string]json.RawMessage
}

type change struct {
	Profile, Key string
	Was, Now     json.RawMessage
}

// page holds the items of consecutive profiles.
type page struct {
	last       string // name of the last profile; empty if there is none
	items, old int
}

func newClient() (*client, error) {
	pem, err := os.ReadFile(os.Getenv("THESEUS_CA_CERT"))
	if err != nil {
		return nil, fmt.Errorf("read the cluster's CA: %w", err)
	}
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM(pem) {
		return nil, errors.New("read the cluster's CA: no certificate found")
	}
	c := &client{endpoint: os.Getenv("THESEUS_ENDPOINT"), token: os.Getenv("THESEUS_TOKEN")}
	c.http.Transport = &http.Transport{TLSClientConfig: &tls.Config{RootCAs: pool}}
	return c, nil
}

// each calls show for every page, in order.
func (c *client) each(show func(page)) error {
	for after := ""; ; {
		profiles, err := c.read(after)
		if err != nil || len(profiles) == 0 {
			return err
		}
		p := summarize(profiles)
		show(p)
		after = p.last
	}
}

func summarize(profiles []profile) (p page) {
	for _, one := range profiles {
		p.last = one.Name
		for _, value := range one.Params {
			switch f := form(value); f {
			case 1:
				p.old++
				p.items++
			case 2:
				p.items++
			}
		}
	}
	return p
}

// direction is the direction of a migration: from the old form to the new one, or back.
type direction struct {
	from, to int // forms
	step     int // added to an item's "moves" counter
	number   func(any) any
}

func forward() direction {
	return direction{from: 1, to: 2, step: 1, number: func(n any) any { return fmt.Sprint(n) }}
}

func backward() direction {
	return direction{from: 2, to: 1, step: -1, number: func(n any) any { return json.Number(fmt.Sprint(n)) }}
}

// movePage converts the items of the profiles that follow after. It rereads them after a conflicting write.
func (c *client) movePage(after string, direction direction) (p page, conflicts int, err error) {
	for ; ; conflicts++ {
		profiles, err := c.read(after)
		if err != nil {
			return p, conflicts, err
		}
		changes, err := direction.changesOf(profiles)
		if err != nil {
			return p, conflicts, err
		}
		if err = c.write(changes); !errors.Is(err, errConflict) || conflicts == maxConflicts {
			return summarize(profiles), conflicts, err
		}
	}
}

func (w direction) changesOf(profiles []profile) (all []change, err error) {
	for _, p := range profiles {
		for _, key := range slices.Sorted(maps.Keys(p.Params)) {
			was := p.Params[key]
			if form(was) != w.from {
				continue
			}
			now, err := w.moved(was)
			if err != nil {
				return nil, fmt.Errorf("profile %s, param %s: %w", p.Name, key, err)
			}
			all = append(all, change{Profile: p.Name, Key: key, Was: was, Now: now})
		}
	}
	return all, nil
}

// form returns the form of an item, or 0 if value is not an item.
func form(value json.RawMessage) int {
	var item struct {
		Form int `json:"form"`
	}
	if json.Unmarshal(value, &item) != nil {
		return 0
	}
	return item.Form
}

// moved converts an item between the old and the new format. The new format stores the number as a string.
// Other fields are kept.
func (w direction) moved(was json.RawMessage) (json.RawMessage, error) {
	item := map[string]any{}
	d := json.NewDecoder(bytes.NewReader(was))
	d.UseNumber()
	if err := d.Decode(&item); err != nil {
		return nil, err
	}
	moves, _ := item["moves"].(json.Number)
	times, err := strconv.Atoi(moves.String())
	if err != nil {
		return nil, fmt.Errorf("parse the item's move count: %w", err)
	}
	item["form"], item["n"], item["moves"] = w.to, w.number(item["n"]), times+w.step
	return json.Marshal(item)
}

func (c *client) read(after string) (profiles []profile, err error) {
	query := url.Values{"limit": {strconv.Itoa(pageSize)}, "after": {after}}
	status, body, err := c.do("GET", "/api/v3/profiles?"+query.Encode(), nil)
	if err != nil {
		return nil, err
	}
	if status != http.StatusOK {
		return nil, fmt.Errorf("read the profiles after %q: %d %s", after, status, body)
	}
	return profiles, json.Unmarshal(body, &profiles)
}

func (c *client) write(changes []change) error {
	if len(changes) == 0 {
		return nil
	}
	raw, err := json.Marshal(map[string]any{"Changes": changes})
	if err != nil {
		return err
	}
	status, body, err := c.do("PATCH", "/api/v3/profiles", raw)
	switch {
	case err != nil:
		return err
	case status == http.StatusConflict:
		return errConflict
	case status != http.StatusOK:
		return fmt.Errorf("write %d items: %d %s", len(changes), status, body)
	}
	return nil
}

func (c *client) do(method, path string, body []byte) (status int, answer []byte, err error) {
	r, err := http.NewRequest(method, c.endpoint+path, bytes.NewReader(body))
	if err != nil {
		return 0, nil, err
	}
	r.Header.Set("Authorization", "Bearer "+c.token)
	r.Header.Set("Content-Type", "application/json")
	resp, err := c.http.Do(r)
	if err != nil {
		return 0, nil, err
	}
	defer resp.Body.Close()
	answer, err = io.ReadAll(resp.Body)
	return resp.StatusCode, answer, err
}
