package api

import (
	"context"
	"encoding/json"
	"slices"
	"time"

	"github.com/theseusd/theseus/internal/text/scrub"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/logtail"
)

const (
	logTimeout = 5 * time.Second // for a member to send its log
	logBytes   = 1 << 20         // total size of the lines in one response; below port.Limit
)

// logQuery selects log lines. The zero value selects all.
type logQuery struct {
	After time.Time `json:"after"`
	Level string    `json:"level"` // minimum level
	Limit int       `json:"limit"` // return only this many of the newest lines
}

// memberLog returns the recent log of a member, given by name or ID.
func (a *API) memberLog(ctx context.Context, member string, q logQuery) (model.MemberLog, error) {
	all, err := a.members()
	i := slices.IndexFunc(all, func(m model.Member) bool { return m.ID == member || m.Name == member })
	if i < 0 && err != nil {
		return model.MemberLog{}, err
	}
	if i < 0 {
		return model.MemberLog{}, model.Problemf(model.NotFound, "there is no member %q: `theseus system ha peers` lists them", member).About("members", member)
	}
	ctx, cancel := context.WithTimeout(ctx, logTimeout)
	defer cancel()
	return a.fetchLog(ctx, all[i], q, a.scrubber())
}

// fetchLog fetches a member's log, and masks the secrets that this member knows. The other member may no
// longer know them: it may have lost part of its environment when its watcher restarted it.
func (a *API) fetchLog(ctx context.Context, m model.Member, q logQuery, s *scrub.Scrubber) (model.MemberLog, error) {
	log, err := callMember[model.MemberLog](ctx, a.Cluster, m, pathLog, q)
	for i := range log.Lines {
		l := &log.Lines[i]
		l.Message = s.Known(l.Message)
		for j, f := range l.Fields {
			l.Fields[j].Value = s.Known(f.Value)
		}
	}
	return log, err
}

func (a *API) handleLog(_ context.Context, question json.RawMessage) (any, error) {
	var q logQuery
	if err := json.Unmarshal(question, &q); err != nil {
		return nil, model.Problemf(model.Malformed, "read the query for log lines: %v", err)
	}
	lines, note := a.Tail.Recent(q.After)
	s, next := a.scrubber(), q.After
	if len(lines) > 0 {
		next = lines[len(lines)-1].Time
	}
	levels := model.LogLevels()
	lines = slices.DeleteFunc(lines, func(l model.LogLine) bool { return slices.Index(levels, l.Level) < slices.Index(levels, q.Level) })

	masked := map[model.LogField]string{} // most values repeat
	mask := func(f model.LogField) string {
		if _, done := masked[f]; !done {
			masked[f] = s.Field(f.Name, f.Value)
		}
		return masked[f]
	}
	first := len(lines)
	for size := 0; first > 0 && (q.Limit == 0 || len(lines)-first < q.Limit); first-- {
		l := &lines[first-1]
		l.Member, l.Message = a.Self.Name, mask(model.LogField{Value: l.Message})
		for i, f := range l.Fields {
			if l.Message == logtail.MigrationOutput && f.Name == "text" {
				f.Value = scrub.Mask
			}
			l.Fields[i].Value = mask(f)
		}
		raw, err := json.Marshal(l)
		if err != nil {
			return nil, err
		}
		if size += len(raw); size > logBytes {
			break
		}
	}
	return model.MemberLog{Lines: append([]model.LogLine{}, lines[first:]...), Omitted: first, Next: next.UTC().Format(time.RFC3339Nano), Note: s.Text(note)}, nil
}
