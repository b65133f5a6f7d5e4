package e2e

import (
	"archive/tar"
	"compress/gzip"
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/model"
)

// planted maps each secret to its kind.
type planted map[string]string

// secret returns a new secret. It looks like an ordinary word, so a scrubber cannot recognize it by its
// format.
func (p planted) secret(kind string) string {
	value := "s" + strings.ToLower(rand.Text()[:15])
	p[value] = kind
	return value
}

// keyFile records the lines of a private key file as secrets.
func (p planted) keyFile(t *testing.T, path string) {
	for line := range strings.Lines(string(must[[]byte](t)(os.ReadFile(path)))) {
		if line = strings.TrimSpace(line); len(line) > 20 && !strings.Contains(line, " ") {
			p[line[len(line)-20:]] = "key " + path
		}
	}
}

// foundIn returns the kinds of secret in text: raw, URL-encoded, or in base64 at any offset.
func (p planted) foundIn(text string) (kinds []string) {
	for secret, kind := range p {
		forms := []string{secret, url.QueryEscape(secret), url.PathEscape(secret)}
		for skip := range 3 {
			groups := []byte(secret[skip:])
			groups = groups[:len(groups)/3*3]
			forms = append(forms, base64.StdEncoding.EncodeToString(groups), base64.URLEncoding.EncodeToString(groups))
		}
		for _, form := range forms {
			if strings.Contains(text, form) {
				kinds = append(kinds, kind)
				break
			}
		}
	}
	return kinds
}

// supportBundle makes a bundle, and returns its files by name and its index.
func supportBundle(t *testing.T, c *lab.Cluster, m *lab.Member, args ...string) (map[string]string, model.BundleIndex) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "bundle.tar.gz")
	var index model.BundleIndex
	check(t, json.Unmarshal([]byte(must[string](t)(c.CLI(testContext(t), m, append([]string{"support-bundle", path}, args...)...))), &index))
	f := must[*os.File](t)(os.Open(path))
	defer f.Close()
	if mode := must[fs.FileInfo](t)(f.Stat()).Mode(); mode != 0o600 {
		t.Errorf("the bundle has the mode %v", mode)
	}
	files, archive := map[string]string{}, tar.NewReader(must[*gzip.Reader](t)(gzip.NewReader(f)))
	for h, err := archive.Next(); err != io.EOF; h, err = archive.Next() {
		check(t, err)
		files[strings.TrimPrefix(h.Name, "theseus-support/")] = string(must[[]byte](t)(io.ReadAll(archive)))
	}
	for _, p := range index.Parts {
		text, has := files[p.File]
		if has == (p.Missing != "") || !strings.Contains(files["index.txt"], p.File+": "+p.Missing) || has && strings.HasSuffix(p.File, ".json") && !json.Valid([]byte(text)) {
			t.Errorf("the index says %+v, and the file is %.200q", p, text)
		}
	}
	return files, index
}

// plantInMembers puts secrets into members' configuration and environment, and installs a post hook that
// prints the file at the path leak and then fails.
func plantInMembers(t *testing.T, secrets planted, host, leak string) (prepare func(*lab.Member) error, printed []string) {
	dir := t.TempDir()
	ca := newOwnCA(t, dir)
	ca.certify(t, 1)
	secrets.keyFile(t, ca.keyFile)
	admin, header, plain := secrets.secret("admin password"), secrets.secret("trace header"), secrets.secret("environment")+"/+&="
	secrets[plain] = "environment"
	proxy, catalog := secrets.secret("proxy password"), secrets.secret("catalog password")
	config := fmt.Sprintf("log-level: debug\ntrace-endpoint: http://u:%s@%s/%s\n", secrets.secret("trace password"), host, secrets.secret("trace path"))
	env := []string{"THESEUS_ADMIN_PASSWORD=" + admin, "OTEL_EXPORTER_OTLP_HEADERS=authorization=Bearer%20" + header, "AWS_SECRET_ACCESS_KEY=" + plain,
		"HTTPS_PROXY=http://u:" + proxy + "@" + host, "THESEUS_CATALOG=https://u:" + catalog + "@" + host + "/?sig=" + secrets.secret("catalog query"),
		"UNLABELLED=" + secrets.secret("unlabelled environment")}
	hook := filepath.Join(dir, "hook")
	check(t, os.WriteFile(hook, []byte("#!/bin/sh\ncat "+leak+"\nexit 1\n"), 0o755))
	check(t, os.WriteFile(dir+"/config.yaml", []byte(config), 0o600))
	printed = []string{config, env[4], admin, header, proxy, catalog, url.QueryEscape(plain), base64.StdEncoding.EncodeToString([]byte("u:" + plain)),
		string(must[[]byte](t)(os.ReadFile(ca.keyFile)))}
	return func(m *lab.Member) error {
		m.Env, m.Args = env, append(m.Args, "--config", dir+"/config.yaml", "--post-hook", hook)
		if m.Name == "n1" {
			m.Args = append(m.Args, "--advertise", "localhost", "--api-cert", ca.certFile, "--api-key", ca.keyFile)
		}
		check(t, os.MkdirAll(m.Data(), 0o700))
		check(t, os.WriteFile(m.Data()+"/admin-password", []byte(admin), 0o600)) // the harness reads the password from this file
		return lab.WithServices(m)
	}, printed
}

// plantInRecords sends secrets through the API, also in requests that fail.
func plantInRecords(t *testing.T, c *lab.Cluster, secrets planted, host string) (printed []string) {
	ctx, m := testContext(t), c.Members[0]
	send := func(method, path, body string, status int) string {
		a, err := c.Do(ctx, m, lab.Text(method, "/api/v3/"+path, "", body))
		answered(t, a, err, status)
		return string(a.Body)
	}
	send("POST", "users", fmt.Sprintf(`{"Name":"bob","Password":%q,"Roles":["viewer"]}`, secrets.secret("user's password")), 201)
	wrong := "Basic " + base64.StdEncoding.EncodeToString([]byte("bob:"+secrets.secret("wrong password")))
	must[lab.Answer](t)(c.Do(ctx, m, lab.Text("GET", "/api/v3/info?token="+c.Token, wrong, "")))
	send("POST", "profiles", fmt.Sprintf(`{"Name":"db","Description":%q,"Params":{"plain":%q,"secure":{"Key":%q,"Nonce":"bm9uY2U=","Payload":%q}}}`,
		secrets.secret("profile description"), secrets.secret("param"), secrets.secret("secure param's key"), secrets.secret("secure param")), 201)
	send("POST", "profiles/db/params/more", fmt.Sprintf("%q", secrets.secret("param set later")), 200)

	var made struct{ Secret, Token string }
	path, mail := secrets.secret("webhook URL"), secrets.secret("SMTP password")
	check(t, json.Unmarshal([]byte(send("PUT", "notifications/hook", fmt.Sprintf(`{"url":"http://%s/%s"}`, host, path), 200)), &made))
	send("PUT", "notifications/mail", fmt.Sprintf(`{"url":"smtp://u:%s@%s/?from=a@example.com&to=b@example.com","events":["upgrade.finished"]}`, mail, host), 200)
	send("POST", "notifications/hook/test", "", 200)
	check(t, json.Unmarshal([]byte(must[string](t)(c.CLI(ctx, m, "system", "ha", "join-token", "-o", "json"))), &made))
	webhookKey := strings.TrimPrefix(made.Secret, "whsec_")
	secrets[webhookKey], secrets[c.Token] = "webhook key", "login token"
	for _, token := range []string{made.Token, string(must[[]byte](t)(os.ReadFile(c.Members[1].Dir + "/join-token")))} {
		secrets[token[strings.Index(token, ".")+1:]] = "join token"
		printed = append(printed, token)
	}

	must[string](t)(c.CLI(ctx, m, "backup", "create"))
	hashes := regexp.MustCompile(`\$argon2id\$[\w=,$+/]+`).FindAllString(string(must[[]byte](t)(os.ReadFile(m.Data()+"/state/"+
		strings.TrimSpace(string(must[[]byte](t)(os.ReadFile(m.Data()+"/state/CURRENT"))))+"/records.db"))), -1)
	for _, hash := range hashes {
		secrets[hash[strings.LastIndex(hash, "$")+1:]] = "password hash"
	}
	return append(printed, path, mail, webhookKey, c.Token, hashes[0])
}

func TestSupportBundle_NoSecretsAndNoLeader(t *testing.T) {
	t.Parallel()
	// This server plays the trace collector, proxy, catalog and receivers. It refuses every request, and
	// quotes the request in the error.
	outside := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		http.Error(w, fmt.Sprint(r.URL, r.Header), http.StatusForbidden)
	}))
	t.Cleanup(outside.Close)
	secrets, host, leak := planted{}, outside.Listener.Addr().String(), filepath.Join(t.TempDir(), "leak")
	prepare, printed := plantInMembers(t, secrets, host, leak)
	c, kv := newKV(t, func(p *lab.Plan) { p.Prepare = prepare })
	ctx, m := testContext(t), c.Members[0]
	printed = append(printed, plantInRecords(t, c, secrets, host)...)
	secrets.keyFile(t, key(t, "release"))
	printed = append(printed, string(must[[]byte](t)(os.ReadFile(key(t, "release")))))
	for _, member := range c.Members {
		for _, file := range must[[]string](t)(filepath.Glob(member.Data() + "/tls/*key*")) {
			secrets.keyFile(t, file)
		}
	}

	// A service's command prints its environment, command line and settings, and fails.
	env := fmt.Sprintf("DB_PASSWORD=%s\nDB_URL=pg://u:%s@db/x\n", secrets.secret("service's environment"), secrets.secret("service's URL"))
	for _, h := range kv.Hosts {
		file := h.Root() + "/etc/theseus/services/kv.env"
		check(t, os.WriteFile(file, append(must[[]byte](t)(os.ReadFile(file)), env...), 0o600))
	}
	command := fmt.Sprintf(`backup: echo service-output $DB_PASSWORD $DB_URL $(bash -o pipefail -c 'printf %%s $DB_PASSWORD | base64') kv --password %s requirepass %s; exit 1`,
		secrets.secret("service's command line"), secrets.secret("service's settings"))
	check(t, c.Staged(ctx, m, kvPackage(t, "1.1.0", "", command)))
	check(t, c.Run(ctx, m, noProbation))
	statusWhen(t, c, m, "the backup to fail", func(s lab.Status) bool { return s.Status == "failed" })
	unstageNow(t, c)

	// A bad build is reverted, and the post hook prints secrets.
	check(t, os.WriteFile(leak, []byte("hook-output\n"+strings.Join(printed, "\n")), 0o600))
	end := upgraded(t, c, lab.Build{Version: "1.1.0", Fault: "exit"}, endless)
	statusWhen(t, c, m, "the post hook", func(s lab.Status) bool { return s.Mentions("hook-output") })
	var reverted string
	for _, n := range end.Nodes {
		if n.Step == "reverted" {
			reverted = n.Name
		}
	}
	if exposed := secrets.foundIn(c.Named(reverted).LogTail(1 << 20)); len(exposed) < 6 { // secrets with a label are masked before they are logged
		t.Fatalf("the hook has put only these secrets into the log: %q", exposed)
	}

	// A member crashes, and comes back.
	crashed := c.Members[2]
	check(t, crashed.Signal(syscall.SIGABRT))
	check(t, lab.Until(ctx, "the crash", crashed.Gone))
	check(t, crashed.Start())
	for _, member := range c.Members {
		check(t, member.AwaitReady(ctx))
	}
	witness := m // a member that was not reverted, and so has kept its environment
	if reverted == m.Name {
		witness = c.Members[1]
	}
	logs := ""
	check(t, lab.Until(ctx, "every member's log", func() (_ bool, err error) { // a busy member may miss the deadline
		logs, err = c.CLI(ctx, witness, "logs", "--since", "24h", "--level", "info")
		return strings.Contains(logs, "n3 1.0.0 ERROR the previous process crashed output=\n    SIGABRT") && strings.Contains(logs, "hook-output"), err
	}))

	if !strings.Contains(logs, " "+reverted+" 1.1.0 INFO  serving") {
		t.Errorf("the lines of the reverted version are missing:\n%s", logs)
	}

	whole, index := supportBundle(t, c, witness, "--timeout", "5m")
	for _, p := range index.Parts {
		if p.Missing != "" && p.File != "check.json" && p.File != "verify.json" { // these parts are missing if no leader answers in time
			t.Errorf("missing: %+v", p)
		}
	}
	for file, text := range map[string]string{"transcripts.json": "service-output", "upgrade.json": "hook-output", "services.json": `"kv"`,
		"members/" + reverted + "/log.txt": "hook-output", "members/n2/log.txt": "DEBUG request", "members/n2/member.json": `"trace-endpoint": "http://` + host + `"`} {
		if !strings.Contains(whole[file], text) {
			t.Errorf("%s lacks %q:\n%.3000s", file, text, whole[file])
		}
	}

	// One member is down and one hangs, so there is no leader.
	down := c.Members[1]
	if down == witness {
		down = m
	}
	check(t, down.Kill(ctx))
	check(t, crashed.Signal(syscall.SIGSTOP))
	defer func() { check(t, crashed.Kill(ctx)) }()
	var broken map[string]string
	check(t, lab.Until(ctx, "a bundle with the local parts", func() (bool, error) { // a busy member may miss the deadline
		broken, _ = supportBundle(t, c, witness, "--timeout", "2s")
		return broken["members/"+witness.Name+"/log.txt"] != "" && broken["upgrade.json"] != "" && broken["audit.json"] != "" &&
			strings.Contains(broken["index.txt"], "log.txt: member "+down.Name+" does not answer"), nil
	}))
	if !regexp.MustCompile(`members/n3/log.txt: .*(no|not) answer`).MatchString(broken["index.txt"]) || !strings.Contains(broken["audit.json"], "this-bundle-is-unrecorded") {
		t.Errorf("the index:\n%s\nthe audit trail:\n%.500s", broken["index.txt"], broken["audit.json"])
	}

	for name, files := range map[string]map[string]string{"whole": whole, "broken": broken, "theseus logs": {"stdout": logs}} {
		for file, text := range files {
			if kinds := secrets.foundIn(text); len(kinds) > 0 {
				t.Errorf("%s, %s holds secrets: %q", name, file, kinds)
			}
		}
	}
}
