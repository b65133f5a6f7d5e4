package e2e

import (
	"encoding/json"
	"path/filepath"
	"slices"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/host/recipe"
	"github.com/theseusd/theseus/model/manifest"
)

// wantClients runs the client checks once, and compares "STEP: RESULT" of each.
func (in *recipeInstance) wantClients(want ...string) manifest.CheckList {
	in.t.Helper()
	var checks manifest.CheckList
	out := in.sh(recipe.Call + in.service.Name + " " + manifest.CheckCommand)
	check(in.t, json.Unmarshal([]byte(out), &checks))
	var got []string
	for _, c := range checks {
		result := string(c.Result)
		if c.Full {
			result = "full"
		}
		got = append(got, c.Step+": "+result)
	}
	if !slices.Equal(got, want) {
		in.t.Errorf("got %q, want %q\n%s", got, want, out)
	}
	return checks
}

func TestRecipeClients_PostgreSQL(t *testing.T) {
	t.Parallel()
	in := newRecipePostgreSQL(t, 0)[0].with("PGPORT=" + recipePort(t))
	in.sh(etcdCertificate + "; chmod 600 key; echo 'host all all all scram-sha-256' >> data/pg_hba.conf")
	in.start(postgresServer + " -h " + recipeHost + " -c ssl=on -c ssl_cert_file=$DIR/cert -c ssl_key_file=$DIR/key")
	in.succeeds(manifest.Healthy)
	const secure, begun = "TLS: passed", "the start of a login: passed"
	stranger := manifest.CheckReport{Checks: in.wantClients(secure, begun, "a login with a query: untried")}
	wantWords(t, stranger.Notes()[0], "add CLIENT_USER=NAME and CLIENT_PASSWORD=PASSWORD to /etc/theseus/services/postgresql.env")
	in.with("CLIENT_USER=copier", "CLIENT_PASSWORD=s3cret").wantClients(secure, begun, "a login with a query: passed", "a write: passed")
	in.with("CLIENT_USER=copier", "CLIENT_PASSWORD=wrong").wantClients(secure, begun, "a login with a query: refused", "a write: refused")
	in.with("SKIP_CLIENT_CHECKS=all").wantClients("a client's request: untried")
	in.stop()
	if got := in.sh("grep -c 'authentication failed' log"); got != "1" {
		t.Errorf("the log has %s failed logins, want only that of the wrong password", got)
	}
}

// wantWrite runs the client checks of a PostgreSQL without TLS, and returns that of the write.
func (in *recipeInstance) wantWrite(result string) manifest.ClientCheck {
	in.t.Helper()
	client := in.with("CLIENT_USER=copier", "CLIENT_PASSWORD=s3cret")
	checks := client.wantClients("TLS: failed", "the start of a login: passed", "a login with a query: passed", "a write: "+result)
	return checks[len(checks)-1]
}

func TestRecipeClients_PostgreSQLWrite(t *testing.T) {
	t.Parallel()
	all := newRecipePostgreSQL(t, 1)
	for i := range all {
		all[i] = all[i].with("PGPORT=" + recipePort(t))
		all[i].sh("echo 'host all all all scram-sha-256' >> data/pg_hba.conf")
		all[i].start(postgresServer + " -h " + recipeHost)
		all[i].repeats("psql -Xwc 'select 1'")
	}
	primary, standby := all[0], all[1]
	const objects = "psql -XAtwc 'select (select count(*) from pg_class), (select count(*) from pg_namespace)'"
	before := primary.sh(objects)
	primary.wantWrite("passed")
	if after := primary.sh(objects); after != before {
		t.Errorf("the write has changed the numbers of relations and schemas from %s to %s", before, after)
	}
	if write := standby.wantWrite("untried"); !write.Optional {
		t.Errorf("a standby has the note %q", write)
	}

	primary.sql("alter role copier set default_transaction_read_only = on")
	wantWords(t, primary.wantWrite("unreached").Detail, "read-only")
	primary.sql("alter role copier reset all; revoke temporary on database postgres from public")
	wantWords(t, primary.wantWrite("untried").String(), "not tried: grant copier the right TEMPORARY")
}

// awaitFull waits until the probe says that the server is full.
func (in *recipeInstance) awaitFull() {
	in.t.Helper()
	check(in.t, lab.Until(testContext(in.t), "the server to be full", func() (bool, error) {
		var answer recipe.Answer
		err := json.Unmarshal([]byte(in.sh(recipe.Call+in.service.Name+" "+recipe.Probe)), &answer)
		return answer.Full, err
	}))
}

func TestRecipeClients_RedisFull(t *testing.T) {
	t.Parallel()
	in := newRecipeInstance(t, "redis", "redis", "REDIS_HOST="+recipeHost, "REDIS_PORT="+recipePort(t))
	in.link("redis-check-rdb", "bin/redis-server")
	in.start("bin/redis-server --bind $REDIS_HOST --port $REDIS_PORT --save '' --maxmemory 1")
	in.succeeds(manifest.Healthy)
	in.wantClients("the login: passed", "a read: passed", "an empty write: full")
	in.start("redis-cli -h $REDIS_HOST -p $REDIS_PORT -r -1 -i 1 config set maxclients 1")
	in.awaitFull()
}

func TestRecipeClients_NginxLimit(t *testing.T) {
	t.Parallel()
	in := startRecipeNginx(t, "nginx", "nginx", "return 200;")
	in.succeeds(manifest.Healthy)
	in.stop()
	in.sh(`echo page > index.html; chmod 755 .
		sed -i 's|return 200;|root '$DIR';|; s|http {|& limit_req_zone $binary_remote_addr zone=each:1m rate=1r/s; limit_req zone=each;|' conf`)
	in.start("$DIR/usr/sbin/nginx -c $DIR/conf")
	in.succeeds(manifest.Healthy)
	const page = "the client's page: passed"
	url := in.sh("echo $URL")
	in.with("CLIENT_URLS="+url+"/ "+url+"/index.html").wantClients(page, page, "a request: passed", "the page: passed")
}

func TestRecipeClients_Etcd(t *testing.T) {
	t.Parallel()
	members, _ := startRecipeEtcd(t, 1, "http")
	in := members[0]
	want := func(in *recipeInstance, result string) {
		t.Helper()
		in.wantClients("a request: passed", "the JSON gateway: passed", "the login: "+result, "a read: "+result, "an empty write: "+result)
	}
	want(in, "passed")
	in.sh(etcdCLI + `get --prefix '' -w fields | grep -x '"Revision" : 1'`)
	in.sh(etcdLogin)
	want(in, "unreached")
	want(in.with("ETCDCTL_USER=root:secret"), "passed")
	want(in.with("CLIENT_USER=root", "CLIENT_PASSWORD=wrong"), "refused")
	in.sh("test $(grep -c 'invalid password' log) = 1")
}

func TestRecipeClients_Redis(t *testing.T) {
	t.Parallel()
	in := newRecipeInstance(t, "redis", "redis", "REDIS_HOST="+recipeHost, "REDIS_PORT="+recipePort(t), "REDISCLI_AUTH=s3cret")
	in.link("redis-check-rdb", "bin/redis-server")
	in.start("bin/redis-server --bind $REDIS_HOST --port $REDIS_PORT --requirepass s3cret --rename-command get gone")
	in.succeeds(manifest.Healthy)
	in.wantClients("the login: passed", "a read: failed", "an empty write: passed")
	in.sh("redis-cli -h $REDIS_HOST -p $REDIS_PORT dbsize | grep -x 0")
	in.with("CLIENT_PASSWORD=wrong").wantClients("the login: refused", "a read: refused", "an empty write: refused")
}

func TestRecipeClients_Nginx(t *testing.T) {
	t.Parallel()
	in := startRecipeNginx(t, "nginx", "nginx", `location / { if (-f $DIR/drained) { return 503; } return 200; }
		location /api/ { proxy_pass http://unix:$DIR/missing; } location = /reset { proxy_pass http://unix:$DIR/other; }`)
	in.succeeds(manifest.Healthy)
	api := in.wantClients("a request: passed", "the page: passed", "a request: unreached", "the page: unreached")[2]
	wantWords(t, api.String(), "/api/", "502 Bad Gateway")
	in.with("SKIP_CLIENT_CHECKS="+api.Target).wantClients("a request: passed", "the page: passed", "a client's request: untried")
	in.sh("touch drained")
	in.wantClients("a request: untried", "the page: untried", "a request: unreached", "the page: unreached")
}

func (in *recipeInstance) lastCrash() string {
	in.t.Helper()
	var checks manifest.CheckList
	check(in.t, json.Unmarshal([]byte(in.sh(recipe.Call+in.service.Name+" "+manifest.CheckCommand)), &checks))
	return checks[0].LastCrash
}

func TestRecipeClients_PostgreSQLCrash(t *testing.T) {
	t.Parallel()
	in := newRecipePostgreSQL(t, 0)[0]
	start := func() string {
		in.start(postgresServer)
		in.succeeds(manifest.Healthy)
		return in.lastCrash()
	}
	first := start()
	in.sh(filepath.Dir(postgres) + "/pg_ctl -D data stop --timeout 600")
	in.stop()
	if start() != first {
		t.Error("a restart counts as a crash")
	}
	in.sh(`psql -c "select pg_stat_reset_shared('bgwriter')" -c "select pg_stat_reset_shared('archiver')"`)
	if in.lastCrash() != "" {
		t.Error("a reset of the statistics counts as a crash")
	}
	in.sh(`kill -KILL $(psql -Atc "select pid from pg_stat_activity where backend_type = 'checkpointer'")
		until grep -q reinitializing log; do sleep 0.1; done`)
	in.succeeds(manifest.Healthy)
	if last := in.lastCrash(); last == "" || last == first {
		t.Errorf("the crash is not seen: %q", last)
	}
	in.sh("touch data/backup_label.old")
	if in.lastCrash() != "" {
		t.Error("the first start of a copy counts as a crash")
	}
}

func TestRecipeClients_NginxCrash(t *testing.T) {
	t.Parallel()
	in := startRecipeNginx(t, "nginx", "nginx", "return 200;")
	in.succeeds(manifest.Healthy)
	in.sh(`echo 'worker_processes 3;' >> conf; old=$(pgrep -P $(cat pid)); kill -HUP $(cat pid)
		while [ -e /proc/$old ]; do sleep 0.1; done; sleep 11`) // so much younger must a worker be than its peers
	before := in.lastCrash()
	in.sh("kill -KILL $(pgrep --newest -P $(cat pid))")
	check(t, lab.Until(testContext(t), "the crash to show", func() (bool, error) { return in.lastCrash() != before, nil }))
}
