package haproxy

import (
	"strings"
	"testing"

	"github.com/theseusd/theseus/host/recipe/driver"
	"github.com/theseusd/theseus/model/manifest"
)

// The columns status, weight, bck and check_status of a server, as HAProxy 2.6 writes them.
const (
	passing   = "UP,1,0,L7OK"
	declining = "DOWN,1,0,* L7STS"
	off       = "DOWN,1,0,L4CON"
	fresh     = "UP 1/3,1,0,INI"
	backup    = "UP,1,1,L7OK"
	unweighed = "UP,0,0,L7OK"
)

// leaderPath returns the check for a back end with some lines and servers, or the zero one.
func leaderPath(t *testing.T, lines string, reloaded bool, servers ...string) manifest.ClientCheck {
	stats := "# pxname,svname,type,status,weight,bck,check_status,\n"
	for i, columns := range servers {
		stats += "db," + string(rune('a'+i)) + ",2," + columns + ",\n"
	}
	s := parseSnapshot(stats, "")
	s.reloaded = reloaded
	var c config
	c.add("file", "listen db\n"+lines)
	checks := plainInstance().RunAttempts(t.Context(), s.backEnd("db").attempts(c.sections[0]), manifest.CheckSelection{})
	return append(checks, manifest.ClientCheck{})[1]
}

func TestBackEnd_LeadsOnlyToLeader(t *testing.T) {
	const primary, pool = "option httpchk OPTIONS /primary", "option httpchk GET /health"
	for name, c := range map[string]struct {
		lines    string
		reloaded bool
		servers  []string
		want     manifest.CheckResult
	}{
		"one leader":           {primary, false, []string{passing, declining, off}, manifest.CheckPassed},
		"a replica too":        {primary, false, []string{passing, passing, declining}, manifest.CheckUnreached},
		"never checked":        {primary, false, []string{fresh, fresh}, manifest.CheckUnreached},
		"just reloaded":        {primary, true, []string{passing, fresh}, manifest.CheckUntried},
		"two despite a reload": {primary, true, []string{passing, passing, fresh}, manifest.CheckUnreached},
		"servers in reserve":   {primary, false, []string{passing, backup, unweighed}, manifest.CheckPassed},
		"unnamed role":         {pool, false, []string{passing, declining}, manifest.CheckPassed},
		"pool with a dead one": {pool, false, []string{passing, off}, manifest.CheckUntried},
		"whole pool":           {pool, false, []string{passing, passing}, manifest.CheckUnreached},
		"replicas":             {"option httpchk GET /replica", false, []string{passing, declining}, ""},
	} {
		if got := leaderPath(t, c.lines, c.reloaded, c.servers...); got.Result != c.want {
			t.Errorf("%s: got %+v, want the result %q", name, got, c.want)
		}
	}
}

func TestBackEnd_NamesRole(t *testing.T) {
	for lines, presumed := range map[string]bool{
		"option httpchk GET /master":                                                 false,
		"option httpchk\nhttp-check send meth GET uri /read-write":                   false,
		"option tcp-check\ntcp-check expect string role:master":                      false,
		"option httpchk\nserver a db:5432 check port 8008":                           false,
		"option httpchk\nhttp-check send uri /health\nserver a db:1 check port 8008": true,
		"option httpchk\nserver a web:80 check":                                      true,
		"option httpchk GET /leaderboard":                                            true,
	} {
		if got := leaderPath(t, lines, false, passing, declining); got.Presumed != presumed || got.Result != manifest.CheckPassed {
			t.Errorf("%q: got %+v, want a pass with Presumed %v", lines, got, presumed)
		}
	}
}

func TestSnapshot_Full(t *testing.T) {
	const header = "# pxname,svname,scur,slim,type,\n"
	for name, c := range map[string]struct {
		front, info string
		full        bool
	}{
		"room":      {"shop,FRONTEND,9,10,0,\nother,FRONTEND,5,5,0,", "Maxconn: 100\nCurrConns: 14", false},
		"front end": {"shop,FRONTEND,10,10,0,", "Maxconn: 100\nCurrConns: 10", true},
		"process":   {"shop,FRONTEND,3,10,0,", "Maxconn: 100\nCurrConns: 100", true},
	} {
		a := parseSnapshot(header+c.front, c.info).unlessFull("shop", tryRedis("127.0.0.1:0"))
		got := plainInstance().RunAttempts(t.Context(), []driver.Attempt{a}, manifest.CheckSelection{})[0]
		if got.Full != c.full || strings.Contains(got.Detail, "maxconn") != c.full {
			t.Errorf("%s: got %+v", name, got)
		}
	}
}
