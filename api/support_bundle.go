package api

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/internal/text/scrub"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/logtail"
)

// bundleFolder is the directory in the archive that holds all files.
const bundleFolder = "theseus-support/"

// bundleParallel limits how many parts are collected at a time.
const bundleParallel = 64

// bundlePart is a file of the bundle. Only explicitly listed parts are included.
type bundlePart struct {
	file, what string
	read       func(context.Context) (content []byte, note string, err error)
}

// jsonPart makes a part from a value. The bundle masks secrets in all of its strings.
func jsonPart[V any](file, what string, read func(context.Context) (V, error)) bundlePart {
	return bundlePart{file + ".json", what, func(ctx context.Context) ([]byte, string, error) {
		v, err := read(ctx)
		if err != nil {
			return nil, "", err
		}
		var text bytes.Buffer
		out := json.NewEncoder(&text)
		out.SetIndent("", "  ")
		out.SetEscapeHTML(false)
		err = out.Encode(v)
		return text.Bytes(), "", err
	}}
}

// memberParts returns the parts for each member's report and log, which that member has already scrubbed.
func (a *API) memberParts(s *scrub.Scrubber) (parts []bundlePart) {
	all, err := a.members()
	if err != nil {
		parts = append(parts, bundlePart{"members/", "the other members", func(context.Context) ([]byte, string, error) { return nil, "", err }})
	}
	for _, m := range all {
		dir := "members/" + url.PathEscape(m.Name) + "/"
		if strings.Trim(m.Name, ".") == "" {
			dir = "members/" + m.ID + "/"
		}
		report := jsonPart(dir+"member", "version, issues, Raft state and settings of "+m.Name, func(ctx context.Context) (json.RawMessage, error) {
			return callMember[json.RawMessage](ctx, a.Cluster, m, pathReport, logQuery{})
		})
		parts = append(parts, report, bundlePart{dir + "log.txt", "recent log of " + m.Name, func(ctx context.Context) ([]byte, string, error) {
			log, err := a.fetchLog(ctx, m, logQuery{}, s)
			var text bytes.Buffer
			for _, l := range log.Lines {
				text.WriteString(logtail.Text(l) + "\n")
			}
			if log.Omitted > 0 {
				log.Note = strings.TrimSuffix(model.Counted(log.Omitted, "older line")+" omitted; "+log.Note, "; ")
			}
			return text.Bytes(), log.Note, err
		}})
	}
	return parts
}

// collected is the outcome of the part at an index.
type collected struct {
	index   int
	content []byte
	note    string
	err     error
}

// collect reads a part. A panic fails only that part, so that a broken cluster's state cannot crash the
// collecting member.
func (p bundlePart) collect(ctx context.Context, index int) (got collected) {
	got.index = index
	defer func() {
		if cause := recover(); cause != nil {
			got.err = fmt.Errorf("internal error: %v", cause)
		}
	}()
	got.content, got.note, got.err = p.read(ctx)
	return got
}

// bundle returns a tar.gz with the given parts, those of every member, and an index. A part that
// fails, or is not ready within the time limit, is named in the index as missing.
func (a *API) bundle(ctx context.Context, by string, within time.Duration, parts []bundlePart) ([]byte, error) {
	s := a.scrubber()
	parts = slices.Concat(parts, a.memberParts(s))
	index := model.BundleIndex{Made: model.Stamp(time.Now()), By: by, Through: a.Self.Name}
	late := fmt.Sprintf("no answer within %s", within)
	for _, p := range parts {
		index.Parts = append(index.Parts, model.BundlePart{File: p.file, What: p.what, Missing: late})
	}
	out := newBundleArchive()
	for got := range collectParts(ctx, within, parts) {
		entry := &index.Parts[got.index]
		if got.err != nil {
			entry.Missing = s.Text(got.err.Error())
			continue
		}
		if strings.HasSuffix(entry.File, ".json") {
			got.content = s.JSON(got.content)
		}
		entry.Missing, entry.Note = "", got.note
		out.add(entry.File, got.content)
	}
	raw, err := json.MarshalIndent(index, "", "  ")
	out.add("index.json", append(raw, '\n'))
	out.add("index.txt", []byte(indexText(index)))
	if err := errors.Join(err, out.close(), ctx.Err()); err != nil {
		return nil, err
	}
	return out.file.Bytes(), nil
}

// collectParts reads the parts concurrently. The channel closes at the time limit, even if a part ignores
// its context.
func collectParts(ctx context.Context, within time.Duration, parts []bundlePart) <-chan collected {
	ctx, cancel := context.WithTimeout(ctx, within)
	results, inTime, slots := make(chan collected), make(chan collected), make(chan struct{}, bundleParallel)
	for i, p := range parts {
		go func() {
			select {
			case slots <- struct{}{}:
			case <-ctx.Done():
				return
			}
			select {
			case results <- p.collect(ctx, i):
				<-slots
			case <-ctx.Done():
			}
		}()
	}
	go func() {
		defer close(inTime)
		defer cancel()
		for range parts {
			select {
			case got := <-results:
				if got.err == nil || ctx.Err() == nil {
					inTime <- got
				}
			case <-ctx.Done():
				return
			}
		}
	}()
	return inTime
}

func indexText(index model.BundleIndex) string {
	var present, missing strings.Builder
	for _, p := range index.Parts {
		switch {
		case p.Missing != "":
			fmt.Fprintf(&missing, "  %s: %s\n", p.File, p.Missing)
		case p.Note != "":
			fmt.Fprintf(&present, "  %s: %s (%s)\n", p.File, p.What, p.Note)
		default:
			fmt.Fprintf(&present, "  %s: %s\n", p.File, p.What)
		}
	}
	if missing.Len() == 0 {
		missing.WriteString("  nothing\n")
	}
	return fmt.Sprintf(`Theseus support bundle, made %s by %s through %s.
The cluster's state is that member's copy, which may lag if it has no leader.

Missing:
%s
Included:
%s
Never included: keys, passwords, tokens, receivers' URLs, profiles, and services' env files.
Secrets in free text are masked as ***. Names and addresses of hosts and users are not.
`, index.Made, index.By, index.Through, &missing, &present)
}

// bundleArchive builds a tar.gz in memory, and remembers the first error.
type bundleArchive struct {
	file bytes.Buffer
	zip  *gzip.Writer
	tar  *tar.Writer
	err  error
}

func newBundleArchive() *bundleArchive {
	a := &bundleArchive{}
	a.zip = gzip.NewWriter(&a.file)
	a.tar = tar.NewWriter(a.zip)
	return a
}

func (a *bundleArchive) add(name string, content []byte) {
	if a.err == nil {
		a.err = a.tar.WriteHeader(&tar.Header{Name: bundleFolder + name, Mode: 0o600, Size: int64(len(content)), ModTime: time.Now().Truncate(time.Second)})
	}
	if a.err == nil {
		_, a.err = a.tar.Write(content)
	}
}

func (a *bundleArchive) close() error { return errors.Join(a.err, a.tar.Close(), a.zip.Close()) }
