package patch

import (
	"context"
	"encoding/json"
	"net/http"
	"net/url"
	"time"

	"github.com/theseusd/theseus/model"
)

// SourceUptime returns how long a server has run, by its own clock. Some other servers with Prometheus's API do not tell.
func SourceUptime(ctx context.Context, s model.AlertServer) (_ time.Duration, known bool) {
	ctx, cancel := context.WithTimeout(ctx, QueryTimeout)
	defer cancel()
	u, err := url.Parse(s.URL)
	if err != nil {
		return 0, false
	}
	x := newExchange(s)
	text, err := x.send(ctx, http.MethodGet, u.JoinPath("api/v1/status/runtimeinfo"), "")
	var a struct{ Data struct{ StartTime time.Time } }
	if err != nil || json.Unmarshal(text, &a) != nil || a.Data.StartTime.IsZero() {
		return 0, false
	}
	now, err := http.ParseTime(x.date)
	if err != nil {
		now = time.Now()
	}
	return max(now.Sub(a.Data.StartTime), 0), true
}
