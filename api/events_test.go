package api

import (
	"bufio"
	"context"
	"crypto/tls"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/coder/websocket"
	"github.com/google/go-cmp/cmp"

	"github.com/theseusd/theseus/internal/testrig/gracefultest"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// events returns the events available without waiting, and the position after them.
func (m *member) events(t *testing.T, query string, header ...string) (all []model.Event, last string) {
	t.Helper()
	w := m.do("GET", "/api/v3/events?"+query, "", header...)
	if w.Code != 200 {
		t.Fatalf("events %s: got %d %s", query, w.Code, w.Body)
	}
	for line := range strings.Lines(w.Body.String()) {
		name, value, _ := strings.Cut(strings.TrimSuffix(line, "\n"), ": ")
		switch name {
		case "id":
			last = value
		case "data":
			var e model.Event
			if err := json.Unmarshal([]byte(value), &e); err != nil {
				t.Fatal(err)
			}
			if e.ID != last {
				t.Errorf("event %s comes with the id %s", e.ID, last)
			}
			all = append(all, e)
		}
	}
	return all, last
}

// names returns a short description of each event.
func names(all []model.Event) (labels []string) {
	for _, e := range all {
		labels = append(labels, fmt.Sprintf("%s.%s.%s by %s", e.Type, e.Action, e.Key, e.Principal))
	}
	return labels
}

func TestEvents_ResumeExactlyOnce(t *testing.T) {
	m := readyMember(t)
	from := strconv.FormatUint(m.cluster.store.Applied(), 10)
	m.want(t, "POST", "/api/v3/profiles", `{"Name":"pa"}`, 201, "")
	m.want(t, "POST", "/api/v3/profiles", `{"Name":"pb"}`, 201, "")
	m.want(t, "PATCH", "/api/v3/profiles", `{"Changes":[{"Profile":"pa","Key":"k","Now":1},{"Profile":"pb","Key":"k","Now":2}]}`, 200, "")
	m.want(t, "DELETE", "/api/v3/profiles/pa", "", 200, "")
	all, last := m.events(t, "after="+from)
	want := []string{"profiles.create.pa by admin", "profiles.create.pb by admin", "profiles.update.pa by admin", "profiles.update.pb by admin", "profiles.delete.pa by admin"}
	if diff := cmp.Diff(want, names(all)); diff != "" {
		t.Fatalf("-want +got:\n%s", diff)
	}
	if last != all[4].ID || all[0].Object != nil || !strings.Contains(fmt.Sprint(all[1].Object), "k:2") {
		t.Errorf("ended at %s with %+v", last, all)
	}
	for i, e := range all {
		for _, rest := range [][]model.Event{first(m.events(t, "after="+e.ID)), first(m.events(t, "after=0", "Last-Event-ID", e.ID))} {
			if diff := cmp.Diff(names(all[i+1:]), names(rest)); diff != "" {
				t.Errorf("after %s: -want +got:\n%s", e.ID, diff)
			}
		}
	}
	// A position that is only a log index skips all changes of that entry.
	if index, part, several := strings.Cut(all[2].ID, "."); !several || part != "1" || all[3].ID != index {
		t.Errorf("the ids of one entry are %s and %s", all[2].ID, all[3].ID)
	}
}

func first(all []model.Event, _ string) []model.Event { return all }

func TestEvents_Filters(t *testing.T) {
	m := readyMember(t)
	m.want(t, "POST", "/api/v3/profiles", `{"Name":"my.own"}`, 201, "")
	m.want(t, "POST", "/api/v3/profiles", `{"Name":"pb"}`, 201, "")
	m.want(t, "DELETE", "/api/v3/profiles/pb", "", 200, "")
	for filter, want := range map[string]string{
		"*.*.*":                    "users.create.admin profiles.create.my.own profiles.create.pb profiles.delete.pb",
		"profiles.*.*":             "profiles.create.my.own profiles.create.pb profiles.delete.pb",
		"profiles,users.create.pb": "profiles.create.pb",
		"*.create.my.own":          "profiles.create.my.own",
		"*.update,delete.pb,pc":    "profiles.delete.pb",
		"jobs.*.*":                 "",
	} {
		var got []string
		all, last := m.events(t, "after=0&filter="+filter)
		for _, e := range all {
			got = append(got, e.Type+"."+e.Action+"."+e.Key)
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s: got %v, want %s", filter, got, want)
		}
		// The position also advances past filtered events.
		if last != strconv.FormatUint(m.cluster.store.Applied(), 10) {
			t.Errorf("%s: it ends at %s", filter, last)
		}
	}
	for _, query := range []string{"filter=profiles", "filter=a..b", "after=x", "after=1.0", "after=01", "after=-1", "after=0.1", "filter=*.*.*&filter=*.*.*", "once=perhaps",
		"filter=jobs.*.*.Email=x", "filter=deploys.*.*.Name=x"} {
		m.want(t, "GET", "/api/v3/events?"+query, "", 400, "")
	}
	wrong := m.want(t, "GET", "/api/v3/events?filter=profiles.*.*.Name=Re(()", "", 400, "").Body.String()
	if strings.Contains(wrong, "no such field") || !strings.Contains(wrong, "Re(") {
		t.Errorf("the error does not mention the expression: %s", wrong)
	}
}

func TestEvents_NeedReadPermission(t *testing.T) {
	for role, want := range map[string]string{"viewer": "profiles", "operator": "profiles", "admin": "users profiles"} {
		m := newMemberFor(t, model.Cluster{ID: "c1", Version: "1.0.0"}, role)
		m.SetReady(m.deps())
		must(t, m.cluster, fsm.OpProfileCreate, fsm.ProfileCreate{Profile: model.Profile{Name: "pa"}})
		var got []string
		all, _ := m.events(t, "after=0")
		for _, e := range all {
			got = append(got, e.Type)
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s: got %v, want %s", role, got, want)
		}
	}
}

// The request has all fields, as drpcli sends it.
func TestEvents_Post(t *testing.T) {
	m := patching(t)
	from := strconv.FormatUint(m.cluster.store.Applied(), 10)
	m.want(t, "POST", "/api/v3/events", `{"Time":"0001-01-01T00:00:00Z","Type":"deploys","Action":"begin","Key":"web 1","Principal":"somebody else","Object":{"n":1},"Original":null}`, 204, "")
	m.want(t, "POST", "/api/v3/events", `{"Type":"deploys","Action":"end"}`, 204, "")
	all, _ := m.events(t, "after="+from+"&filter=deploys.*.*")
	if diff := cmp.Diff([]string{"deploys.begin.web 1 by admin", "deploys.end. by admin"}, names(all)); diff != "" || fmt.Sprint(all[0].Object, all[1].Object) != "map[n:1] <nil>" || all[0].Time < "2" {
		t.Errorf("-want +got:\n%s%+v", diff, all)
	}
	for body, status := range map[string]int{
		`{"Type":"profiles","Action":"delete","Key":"p1"}`: 422, `{"Type":"websocket","Action":"x"}`: 422, `{"Type":"reset","Action":"x"}`: 422,
		`{"Type":"a.b","Action":"x"}`: 422, `{"Type":"a"}`: 422, `{}`: 422, `[]`: 400,
		`{"Type":"a","Action":"x","Key":"` + strings.Repeat("k", 300) + `"}`:     422,
		`{"Type":"a","Action":"x","Object":"` + strings.Repeat("k", 5000) + `"}`: 422,
	} {
		m.want(t, "POST", "/api/v3/events", body, status, "")
	}
}

func TestEvents_ResetAfterGap(t *testing.T) {
	m := readyMember(t)
	for name, at := range map[string]string{"an index that the log has not reached": "99999"} {
		all, last := m.events(t, "after="+at)
		if len(all) != 1 || all[0].Type != model.EventReset || last != strconv.FormatUint(m.cluster.store.Applied(), 10) {
			t.Errorf("%s: got %+v, and ended at %s", name, all, last)
			continue
		}
		if object := fmt.Sprint(all[0].Object); !strings.Contains(object, at) || !strings.Contains(object, "/api/v3/profiles") {
			t.Errorf("%s: told %s", name, object)
		}
	}
}

// A member that restarts for its upgrade ends the stream, and the client reconnects.
func TestEvents_StreamEndsOnDrain(t *testing.T) {
	m := readyMember(t)
	s := newSite(t)
	server := s.serve(t, m.API)
	c := s.MustDial(t)
	if err := c.Send(gracefultest.Request("GET", "/api/v3/events?filter=profiles.*.*", m.basic, "\r\n")); err != nil {
		t.Fatal(err)
	}
	lines := bufio.NewScanner(c)
	want := func(text string) {
		t.Helper()
		for lines.Scan() {
			if strings.Contains(lines.Text(), text) {
				return
			}
		}
		t.Fatalf("the stream ended before %q: %v", text, lines.Err())
	}
	want("id: " + strconv.FormatUint(m.cluster.store.Applied(), 10))
	for _, name := range []string{"pa", "pb"} {
		must(t, m.cluster, fsm.OpProfileCreate, fsm.ProfileCreate{Profile: model.Profile{Name: name}})
		want(`"Key":"` + name + `"`)
	}
	server.LameDuck()
	for lines.Scan() {
		if strings.Contains(lines.Text(), "data:") {
			t.Errorf("unexpected %s after the end", lines.Text())
		}
	}
	if err := lines.Err(); err != nil {
		t.Errorf("the stream broke off: %v", err)
	}
}

func TestEvents_StreamEndsWhenLoginEnds(t *testing.T) {
	m := patching(t)
	s := newSite(t)
	s.serve(t, m.API)
	token := m.token(t, "")
	c := s.MustDial(t)
	if err := c.Send(gracefultest.Request("GET", "/api/v3/events", "Basic "+base64.StdEncoding.EncodeToString([]byte("admin:"+token)), "\r\n")); err != nil {
		t.Fatal(err)
	}
	lines := bufio.NewScanner(c)
	for lines.Scan() && !strings.HasPrefix(lines.Text(), "id: ") {
	}
	var mine []model.TokenInfo
	if err := json.Unmarshal(m.want(t, "GET", "/api/v3/users/admin/tokens", "", 200, "").Body.Bytes(), &mine); err != nil {
		t.Fatal(err)
	}
	m.want(t, "DELETE", "/api/v3/users/admin/tokens/"+mine[0].ID, "", 200, "")
	must(t, m.cluster, fsm.OpProfileCreate, fsm.ProfileCreate{Profile: model.Profile{Name: "pa"}})
	for lines.Scan() {
		if strings.Contains(lines.Text(), "data:") {
			t.Errorf("received %s after the login ended", lines.Text())
		}
	}
}

// listener is a client of the websocket.
type listener struct {
	t *testing.T
	*websocket.Conn
}

func (m *member) listen(t *testing.T, s site, query string, header http.Header) (*listener, error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	client := &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}}
	c, _, err := websocket.Dial(ctx, "wss://"+s.Listener.Addr().String()+"/api/v3/ws"+query, &websocket.DialOptions{HTTPClient: client, HTTPHeader: header})
	if err == nil {
		t.Cleanup(func() { c.CloseNow() })
	}
	return &listener{t, c}, err
}

func (l *listener) say(text string) {
	l.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	if err := l.Write(ctx, websocket.MessageText, []byte(text)); err != nil {
		l.t.Fatal(err)
	}
}

// nextEvent returns a short description of the next event, or the error.
func (l *listener) nextEvent() string {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	_, raw, err := l.Read(ctx)
	if err != nil {
		return fmt.Sprint("closed with ", int(websocket.CloseStatus(err)))
	}
	var e model.Event
	if err := json.Unmarshal(raw, &e); err != nil {
		l.t.Fatal(err)
	}
	return e.Type + "." + e.Action + "." + e.Key
}

func (l *listener) want(all ...string) {
	l.t.Helper()
	for _, want := range all {
		if got := l.nextEvent(); got != want {
			l.t.Fatalf("got %s, want %s", got, want)
		}
	}
}

// Mimics "profiles wait" of drpcli v4.8.0, which hangs if one of its messages gets no reply.
func TestWebsocket_DrpcliWait(t *testing.T) {
	m := patching(t)
	s := newSite(t)
	server := s.serve(t, m.API)
	l, err := m.listen(t, s, "", http.Header{"Authorization": {m.basic}})
	if err != nil {
		t.Fatal(err)
	}
	for _, event := range []string{"profiles.update.p1", "profiles.save.p1"} {
		l.say("register " + event)
		l.want("websocket.register." + event)
	}
	m.want(t, "POST", "/api/v3/profiles", `{"Name":"other"}`, 201, "")
	m.want(t, "POST", "/api/v3/profiles/p1/params/status", `"ready"`, 200, "")
	l.want("profiles.update.p1")
	l.say("deregister profiles.update.p1")
	l.want("websocket.deregister.profiles.update.p1")
	m.want(t, "POST", "/api/v3/profiles/p1/params/status", `"idle"`, 200, "")
	l.say("register profiles.update.*.Description=Eq(new)") // four parts
	l.want("websocket.register.profiles.update.*.Description=Eq(new)")
	m.want(t, "PATCH", "/api/v3/profiles/other", `[{"op":"replace","path":"/Description","value":"old"}]`, 200, "")
	m.want(t, "PATCH", "/api/v3/profiles/p1", `[{"op":"replace","path":"/Description","value":"new"}]`, 200, "")
	l.want("profiles.update.p1")
	server.LameDuck()
	l.want("closed with 1012")
}

func TestWebsocket_Refused(t *testing.T) {
	m := patching(t)
	if err := m.AllowOrigins([]string{"https://tools.example"}); err != nil {
		t.Fatal(err)
	}
	s := newSite(t)
	s.serve(t, m.API)
	good := http.Header{"Authorization": {m.basic}}
	for name, try := range map[string]struct {
		query  string
		header http.Header
		opens  bool
	}{
		"a login in the header":   {"", good, true},
		"a password in the query": {"?token=admin:secret", nil, true},
		"a token in the query":    {"?Token=" + m.token(t, ""), nil, true},
		"no login":                {"", nil, false},
		"a wrong password":        {"?token=admin:wrong", nil, false},
		"cross-site origin":       {"?token=admin:secret", http.Header{"Origin": {"https://elsewhere.example"}}, false},
		"allowed origin":          {"?token=admin:secret", http.Header{"Origin": {"https://tools.example"}, "Sec-Fetch-Site": {"cross-site"}}, true},
		"unknown parameter":       {"?token=admin:secret&x=1", nil, false},
	} {
		l, err := m.listen(t, s, try.query, try.header)
		if (err == nil) != try.opens {
			t.Errorf("%s: %v", name, err)
		}
		if err == nil {
			l.say("register *.*.*")
			l.want("websocket.register.*.*.*")
		}
	}
	for _, nonsense := range []string{"hello", "register profiles", "register profiles.update.p1.Nosuch=1", "register ..", ""} {
		l, err := m.listen(t, s, "", good)
		if err != nil {
			t.Fatal(err)
		}
		l.say(nonsense)
		l.want("closed with 1008")
	}
	m.want(t, "GET", "/api/v3/ws", "", 426, "")
	whole := []string{"Upgrade", "websocket", "Connection", "keep-alive, Upgrade", "Sec-Websocket-Version", "13", "Sec-Websocket-Key", "AAAAAAAAAAAAAAAAAAAAAA=="}
	for i, bad := range []string{"h2c", "close", "12", "AAAA"} {
		header := slices.Clone(whole)
		header[2*i+1] = bad
		if w := m.do("GET", "/api/v3/ws", "", header...); w.Code < 400 || !strings.HasPrefix(w.Body.String(), `{"Model":`) {
			t.Errorf("%s: %s: got %d %s", header[2*i], bad, w.Code, w.Body)
		}
	}
}
