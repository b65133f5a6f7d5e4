package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/model"
)

// scraped maps each series of a Prometheus scrape to its value.
type scraped map[string]float64

func scrape(ctx context.Context, c *lab.Cluster, m *lab.Member) (scraped, error) {
	a, err := c.Do(ctx, m, get("/metrics"))
	if err != nil {
		return nil, err
	}
	if a.Status != http.StatusOK {
		return nil, a.Unexpected()
	}
	return parseScrape(a.Body)
}

func parseScrape(text []byte) (all scraped, err error) {
	all = scraped{}
	for line := range strings.Lines(string(text)) {
		at := strings.LastIndex(line, " ")
		if strings.HasPrefix(line, "#") || at < 0 {
			continue
		}
		if all[line[:at]], err = strconv.ParseFloat(strings.TrimSpace(line[at:]), 64); err != nil {
			return nil, fmt.Errorf("%s: %w", line, err)
		}
	}
	return all, nil
}

// lacks returns an error for the first series that does not have the wanted value.
func (s scraped) lacks(want scraped) error {
	for _, series := range slices.Sorted(maps.Keys(want)) {
		if got, has := s[series]; !has || got != want[series] {
			return fmt.Errorf("%s is %v (there: %t), want %v", series, got, has, want[series])
		}
	}
	return nil
}

// onProbation scrapes m while other is on probation.
func onProbation(t *testing.T, c *lab.Cluster, m, other *lab.Member) (all scraped) {
	t.Helper()
	ctx := testContext(t)
	series := fmt.Sprintf(`theseus_upgrade_member_step{member="%s",step="probation"}`, other.Name)
	check(t, lab.Until(ctx, other.Name+" to be on probation", func() (_ bool, err error) {
		all, err = scrape(ctx, c, m)
		return all[series] == 1, err
	}))
	return all
}

// checkMetrics checks that the members' metrics show the upgrade's outcome and the binary that each really runs.
func checkMetrics(t *testing.T, c *lab.Cluster, s lab.Status, members ...*lab.Member) (all []scraped) {
	t.Helper()
	ctx := testContext(t)
	seen := must[lab.Snapshot](t)(c.Look(ctx))
	for _, m := range members {
		want := scraped{fmt.Sprintf(`theseus_build_info{image="%s",version="%s"}`, seen.Members[m.Name].Image, seen.Members[m.Name].Version): 1}
		want[fmt.Sprintf(`theseus_upgrade_info{from="%s",to="%s"}`, s.From, s.To)] = 1
		want[fmt.Sprintf(`theseus_upgrade_status{outcome="%s",phase="%s",status="%s"}`, s.Outcome, s.Status, s.Status)] = 1 // once the upgrade has ended, the phase equals the status
		want["theseus_upgrade_needs_operator"] = one(s.WaitingFor != nil)
		want["theseus_raft_leader"] = one(seen.Leader == m.Name)
		for _, n := range s.Nodes {
			want[fmt.Sprintf(`theseus_member_info{member="%s",version="%s"}`, n.Name, seen.Members[n.Name].Version)] = 1
			want[fmt.Sprintf(`theseus_upgrade_member_step{member="%s",step="%s"}`, n.Name, n.Step)] = 1
			want[fmt.Sprintf(`theseus_upgrade_member_reverted{member="%s"}`, n.Name)] = one(n.Step == string(model.StepReverted))
		}
		var got scraped
		check(t, lab.Until(ctx, m.Name+" to measure it", func() (_ bool, err error) {
			if got, err = scrape(ctx, c, m); err == nil {
				err = got.lacks(want)
			}
			return err == nil, err
		}))
		all = append(all, got)
	}
	return all
}

func one(is bool) float64 {
	if is {
		return 1
	}
	return 0
}

// outage spans from a member's last response on the old version to its first on the new one.
type outage struct {
	last, first time.Time
	err         error
}

// outageOf polls m's version until it is b's.
func outageOf(t *testing.T, c *lab.Cluster, m *lab.Member, b lab.Build) <-chan outage {
	ctx, seen := testContext(t), make(chan outage, 1)
	go func() {
		var o outage
		o.err = lab.Until(ctx, m.Name+" to run "+b.Version, func() (bool, error) {
			var info model.Info
			asked := time.Now()
			if err := c.Get(ctx, m, "/api/v3/info", &info); err != nil {
				return false, err
			}
			if info.Version == b.Version {
				o.first = time.Now()
				return true, nil
			}
			o.last = asked
			return false, nil
		})
		seen <- o
	}()
	return seen
}

// sawOutage checks a member's reported downtime against the time it left and the outage that clients saw.
func sawOutage(t *testing.T, s scraped, left time.Time, o outage) {
	t.Helper()
	check(t, o.err)
	said, has := s["theseus_out_of_service_seconds"]
	least, most := max(0, o.last.Sub(left).Seconds()), o.first.Sub(left).Seconds()
	if !has || said <= least || said > most {
		t.Errorf("reported downtime is %v s (present: %t), but clients saw more than %v and up to %v", said, has, least, most)
	}
}

// scheduleMetrics are the metrics that exist only with a backup schedule. TestBackupSchedule checks them.
var scheduleMetrics = []string{"theseus_backup_due_timestamp_seconds", "theseus_backup_failed_attempts", "theseus_backup_last_success_timestamp_seconds"}

func isHostMetric(name string) bool {
	return strings.HasPrefix(name, "theseus_host_") || strings.HasPrefix(name, "theseus_patching_")
}

// checkMetricNames runs checkRequiredMetrics for the service metrics, or for those of the members.
func checkMetricNames(t *testing.T, ofServices bool, scrapes []scraped) {
	t.Helper()
	checkRequiredMetrics(t, scrapes, func(name string) bool {
		return strings.HasPrefix(name, "theseus_service_") == ofServices && !isHostMetric(name) && !slices.Contains(scheduleMetrics, name)
	})
}

// Only a host that is being patched has all of these metrics, so the test reads a recorded scrape.
func TestMetricNames_Hosts(t *testing.T) {
	text := must[[]byte](t)(os.ReadFile(filepath.Join(builder.Root(), "api", "metrics", "testdata", "patch.txt")))
	text = append(text, must[[]byte](t)(os.ReadFile(filepath.Join(builder.Root(), "api", "metrics", "testdata", "patching.txt")))...)
	checkRequiredMetrics(t, []scraped{must[scraped](t)(parseScrape(text))}, isHostMetric)
}

// checkRequiredMetrics checks that every required metric used by the alert rules, dashboard and docs appears in a
// scrape, and that all our metrics are documented.
func checkRequiredMetrics(t *testing.T, scrapes []scraped, required func(name string) bool) {
	t.Helper()
	there := map[string]bool{"up": true} // Prometheus's own
	for _, s := range scrapes {
		for series := range s {
			name, _, _ := strings.Cut(series, "{")
			there[name] = true
		}
	}
	for _, expr := range queries(t) {
		names := metricNames(expr)
		if len(names) == 0 {
			t.Errorf("%s asks for nothing", expr)
		}
		for _, name := range names {
			if required(name) && !there[name] {
				t.Errorf("no member has %s, which is asked for in %s", name, expr)
			}
		}
	}
	page := string(must[[]byte](t)(os.ReadFile(filepath.Join(builder.Root(), "docs", "reference/metrics.md"))))
	seen := map[string]bool{}
	for _, name := range regexp.MustCompile(`theseus_[a-z_]+`).FindAllString(page, -1) {
		if seen[name] = true; required(name) && !there[name] && !there[name+"_count"] {
			t.Errorf("docs/reference/metrics.md has %s, and no member", name)
		}
	}
	for name := range there {
		base := regexp.MustCompile(`_(bucket|sum|count)$`).ReplaceAllString(name, "")
		if strings.HasPrefix(name, "theseus_") && !seen[base] {
			t.Errorf("docs/reference/metrics.md lacks %s", base)
		}
	}
}

// queries returns the queries of the alert rules and the dashboard.
func queries(t *testing.T) (all []string) {
	t.Helper()
	deploy := filepath.Join(builder.Root(), "deploy")
	var rules struct {
		Groups []struct{ Rules []struct{ Expr string } }
	}
	check(t, yaml.Unmarshal(must[[]byte](t)(os.ReadFile(filepath.Join(deploy, "prometheus", "theseus.rules.yml"))), &rules))
	for _, g := range rules.Groups {
		for _, r := range g.Rules {
			all = append(all, r.Expr)
		}
	}
	var dashboard struct {
		Panels []struct{ Targets []struct{ Expr string } }
	}
	check(t, json.Unmarshal(must[[]byte](t)(os.ReadFile(filepath.Join(deploy, "grafana", "theseus.json"))), &dashboard))
	for _, p := range dashboard.Panels {
		for _, q := range p.Targets {
			all = append(all, q.Expr)
		}
	}
	return all
}

// metricNames returns the metric names in a PromQL query.
func metricNames(expr string) (names []string) {
	for _, other := range []string{`"[^"]*"`, `\{[^}]*\}`, `\[[^]]*\]`, `\b(by|without|on|ignoring|group_left|group_right) *\([^)]*\)`, `\b[a-z_]+ *\(`, `\b(and|or|unless|bool|offset)\b`} {
		expr = regexp.MustCompile(other).ReplaceAllString(expr, " ")
	}
	return regexp.MustCompile(`\b[a-z_][a-z0-9_]*`).FindAllString(expr, -1)
}

func TestMetricNamesInQuery(t *testing.T) {
	for expr, want := range map[string][]string{
		`time() - max by (job, member) (a_seconds{x="y_z"}) > max by (job) (b_seconds)`:    {"a_seconds", "b_seconds"},
		`count by (job) (a_info) > 1 unless on (job) b_status{status=~"working"}`:          {"a_info", "b_status"},
		`histogram_quantile(0.95, sum by (le) (rate(a_bucket{i="$i"}[$__rate_interval])))`: {"a_bucket"},
		`up == 0 or a{b!="c"} - time() < 14 * 86400`:                                       {"up", "a"},
	} {
		if got := metricNames(expr); !slices.Equal(got, want) {
			t.Errorf("%s asks for %q, want %q", expr, got, want)
		}
	}
}
