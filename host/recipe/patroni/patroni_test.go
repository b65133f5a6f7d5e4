package patroni

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/host/recipe"
	"github.com/theseusd/theseus/host/recipe/driver"
)

func TestReadSettings(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{
		"a.yml":  "name: a\nx: &login {username: u, password: 123}\nrestapi: {listen: '0.0.0.0:1', connect_address: '127.0.0.9:1', authentication: *login}",
		"b.yaml": "restapi: {certfile: /c, cafile: ca}\nctl: {certfile: /both}",
		"c.txt":  "name: c",
	} {
		os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600)
	}
	for _, c := range []struct {
		args string
		env  []string
		want string
	}{
		{"/usr/bin/python3 /usr/bin/patroni a.yml", nil, "a http://127.0.0.9:1 u:123"},
		{"/usr/bin/patroni .", nil, "a https://127.0.0.9:1 u:123 " + dir + "/ca /both"},
		{"patroni a.yml", []string{"PATRONI_NAME=b", "PATRONI_RESTAPI_LISTEN=[::1]:2", "PATRONI_RESTAPI_PASSWORD=p"}, "b http://[::1]:2 u:p"},
		{"patroni", []string{"PATRONI_CONFIGURATION={name: c, restapi: {listen: ':3', auth: 'v:q:r'}}"}, "c http://127.0.0.1:3 v:q:r"},
		{"patroni absent.yml", nil, "set PATRONICTL_CONFIG_FILE"},
	} {
		l := recipe.Launch{Next: recipe.Process{Args: strings.Fields(c.args), Env: c.env, Dir: dir}}
		s, err := readSettings(t.Context(), driver.NewInstance(l, func(string) string { return "" }, nil))
		got := strings.TrimSpace(fmt.Sprintf("%s %s %s:%s %s %s", s.name, s.url, s.user, s.password, s.tls.CA, s.tls.Key))
		if !starts(l) || err == nil && got != c.want || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: got %s, %v; want %s", c.args, got, err, c.want)
		}
	}
	if starts(recipe.Launch{Next: recipe.Process{Args: []string{"/usr/bin/etcd", "--name", "patroni"}}}) {
		t.Error("an argument of another program counts as Patroni")
	}
}

// clusterOf returns a cluster that a leads. replicas has words such as "b,sync_standby" and "c,nofailover".
func clusterOf(t *testing.T, self, config, replicas string) (cl cluster) {
	cl.Members = []member{{Name: "a", Role: "leader"}}
	answers := []status{{}}
	answers[0].XLog.Location = 2 << 20
	var streaming []string
	for word := range strings.FieldsSeq(replicas) {
		name, trait, _ := strings.Cut(word, ",")
		m, a := member{Name: name, Role: trait}, status{State: "running"}
		json.Unmarshal([]byte(`{"`+trait+`": true}`), &m.Tags)
		json.Unmarshal([]byte(trait), &m.Tags) // a trait may also be an object of tags
		if trait != "lagging" {
			a.XLog.Received = answers[0].XLog.Location
		}
		if trait != "detached" {
			streaming = append(streaming, `{"application_name": "`+name+`", "state": "streaming"}`)
		}
		cl.Members, answers = append(cl.Members, m), append(answers, a)
	}
	json.Unmarshal([]byte("["+strings.Join(streaming, ",")+"]"), &answers[0].Replication)
	json.Unmarshal([]byte("{"+config+"}"), &cl.rules)
	json.Unmarshal([]byte("{"+config+"}"), &cl)
	if err := cl.combine(answers, 0, self); err != nil {
		t.Fatal(err)
	}
	return cl
}

func TestSpares(t *testing.T) {
	const sync = `"synchronous_mode": "on"`
	for _, c := range []struct{ self, config, replicas, min, want string }{
		{"a", "", "b c", "", ""},
		{"b", `"synchronous_mode": false`, "b c,nosync", "", ""},
		{"b", "", "b", "", "0 of 1"},
		{"a", "", "b", "", "0 of 1"},
		{"a", "", "b", "0", ""},
		{"a", "", "", "0", "no member could take over"},
		{"b", "", "b c,detached", "", "c: it is running, and does not stream"},
		{"b", `"pause": true`, "b c", "", "paused"},
		{"a", `"scheduled_switchover": {"at": "noon"}`, "b c", "", "scheduled for noon"},
		{"a", "", "b,nofailover c,lagging", "", "b has the tag nofailover; c lags by 2097152"},
		{"a", `"maximum_lag_on_failover": 9999999`, "b,nofailover c,lagging", "", ""},
		{"a", sync, "b c", "", "no synchronous standby"},
		{"a", sync, "b,sync_standby c", "", ""},
		{"a", `"synchronous_mode": "quorum"`, "b,quorum_standby c", "", ""},
		{"b", sync, "b,sync_standby c,nosync", "", "nosync"},
		{"b", sync, `b,sync_standby c,{"sync_priority":0}`, "", "sync_priority"},
		{"b", sync, `b,sync_standby c,{"sync_priority":"-1"}`, "", "sync_priority"},
		{"b", sync, `b,sync_standby c,{"sync_priority":0,"nosync":false}`, "", ""},
		{"b", sync, `b,sync_standby c,{"nosync":"false"}`, "", "nosync"},
		{"b", sync, `b,sync_standby c,nosync d,{"replicatefrom":"c"}`, "", "d streams from c"},
		{"b", sync, `b,sync_standby c,{"replicatefrom":"b"}`, "", ""},
		{"a", sync, `b,sync_standby c,{"replicatefrom":"b"}`, "", ""},
		{"b", sync + `, "synchronous_node_count": 2`, "b c", "", "1 of 2"},
	} {
		if err := clusterOf(t, c.self, c.config, c.replicas).spares(scalar(c.min)); (err == nil) != (c.want == "") || !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}

func TestCheckMemberCertificate(t *testing.T) {
	for _, c := range []struct {
		version, verify, certificate string
		refused                      bool
	}{
		{"4.0.6", "required", "", true},
		{"3.1.0", "required", "", true},
		{"3.0.2", "required", "", false},
		{"4.0.6", "optional", "", false},
		{"4.0.6", "required", "/client.pem", false},
	} {
		o := options{"restapi.verify_client": {Value: c.verify}, "ctl.certfile": {Value: c.certificate}}
		if err := o.checkMemberCertificate(c.version); (err != nil) != c.refused {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

func TestPeerHosts(t *testing.T) {
	answers := map[string]string{"/patroni": `{"state": "running"}`, "/cluster": `{"members": [
		{"name": "a", "role": "leader", "state": "running", "api_url": "http://api-a:8008/patroni", "host": "192.0.2.1", "port": 5432},
		{"name": "b", "role": "replica", "state": "stopped", "api_url": "http://api-b:8008/patroni", "host": "db-b", "port": 5432}]}`}
	api := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { io.WriteString(w, answers[r.URL.Path]) }))
	defer api.Close()
	l := recipe.Launch{Next: recipe.Process{Args: []string{"patroni"}}, CallLimit: time.Hour}
	in := driver.NewInstance(l, func(key string) string { return map[string]string{"URL": api.URL}[key] }, nil)
	if got, want := fmt.Sprint(Driver.Peers(t.Context(), in)), "[192.0.2.1 db-b] <nil>"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
