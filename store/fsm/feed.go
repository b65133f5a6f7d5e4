package fsm

import (
	"bytes"
	"encoding/json"
	"fmt"

	bolt "go.etcd.io/bbolt"

	"github.com/theseusd/theseus/model"
)

// note adds a record's change to the change feed, under the name that the API uses. Changes to the upgrade,
// members and jobs appear as changes to the tracking profile, through which the API shows an upgrade's state.
func (e entry) note(bucket, key []byte, action ChangeAction) {
	if e.feed == nil {
		return
	}
	one := Change{Kind: string(bucket), Action: action, Key: string(key)}
	tracking := Change{Kind: string(bucketProfiles), Action: Updated, Key: model.TrackingProfile}
	switch {
	case !bytes.Equal(bucket, bucketRecords):
		e.feed.Note(one)
	case bytes.Equal(key, keyUpgrade) && !e.has(keyRuns), bytes.Equal(key, keyRuns) && !e.has(keyUpgrade):
		tracking.Action = action
		e.feed.Note(tracking)
		return
	}
	users := bytes.Equal(bucket, bucketProfiles) || bytes.Equal(bucket, bucketUsers)
	if !users && (e.has(keyUpgrade) || e.has(keyRuns)) {
		e.feed.Note(tracking)
	}
}

func (e entry) has(key []byte) bool { return e.tx.Bucket(bucketRecords).Get(key) != nil }

// noteRun adds the change of a run in parts to the change feed.
func (e entry) noteRun() { e.note(bucketRecords, keyRuns, Updated) }

// KindTranscript is the change feed's kind for a new transcript line. It uses the same key as the tracking
// profile, so one filter matches both. Its detail is a Line.
const KindTranscript = "transcript"

// OpEventPost sends an event to the change feed without changing a record.
const OpEventPost Op = "event.post"

// EventPost is a user-defined event.
type EventPost struct {
	Type   string          `json:"type"`
	Action string          `json:"action"`
	Key    string          `json:"key"`
	Object json.RawMessage `json:"object,omitempty"`
}

// KindPosted is the change feed's kind for posted events. Its detail is an EventPost.
const KindPosted = "event"

func eventOps() map[Op]op {
	return map[Op]op{OpEventPost: userData(with(postEvent, EventPost{Type: "sample"}).from(6))}
}

func postEvent(e entry, c EventPost) error {
	if e.feed == nil {
		return nil
	}
	raw, err := json.Marshal(c)
	if err != nil {
		return ErrInvalid
	}
	e.feed.Note(Change{Kind: KindPosted, Action: Created, Key: c.Key, Detail: raw})
	return nil
}

// publish adds a command's changes to the change feed.
func (e entry) publish(lines []Line) error {
	for _, l := range lines {
		raw, err := json.Marshal(l)
		if err != nil {
			return fmt.Errorf("write a line of the transcript: %w", err)
		}
		e.feed.Note(Change{Kind: KindTranscript, Action: Created, Key: model.TrackingProfile, Detail: raw})
	}
	if len(e.feed.Changes) == 0 {
		return nil
	}
	e.feed.At = e.at
	return feedIn(e.tx).Add(*e.feed)
}

func feedIn(tx *bolt.Tx) changeFeed {
	return changeFeed{Bucket: Meta(tx), Position: Meta(tx).Get(keyPosition)}
}

// Changes returns the changes made after a log index. See changeFeed.After.
func (v *View) Changes(after uint64, limit int) ([]FeedEntry, error) {
	return feedIn(v.tx).After(after, limit)
}
