package notify

import (
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

func TestRetryDelay_RetryAfter(t *testing.T) {
	for header, want := range map[string]time.Duration{"": minRetryDelay, "120": 2 * time.Minute, "999999": maxRetryAfter} {
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Retry-After", header)
			w.WriteHeader(http.StatusTooManyRequests)
		}))
		err := NewPoster().Send(t.Context(), model.Receiver{URL: s.URL, Secret: NewSecret()}, model.Notice{})
		s.Close()
		if got := retryDelay(0, err); got != want {
			t.Errorf("Retry-After %q: the next attempt is after %s: %v", header, got, err)
		}
	}
}

func TestNext_SendsTroubleStartBeforeEnd(t *testing.T) {
	about := model.NoticeData{Trouble: "down"}
	box := fsm.OutboxRecord{Notices: []model.Notice{
		{ID: "down", About: about, Deliveries: []model.Delivery{{To: "pager", Attempts: 2}, {To: "chat", Attempts: 1, Over: true}}},
		{ID: "up", About: about, Deliveries: []model.Delivery{{To: "pager"}, {To: "chat"}}},
	}}
	for to, want := range map[string]string{"pager": "down", "chat": "up"} {
		if n, _ := new(Sender).next(box, to); n == nil || n.ID != want {
			t.Errorf("%s gets %+v next, want %s", to, n, want)
		}
	}
}
