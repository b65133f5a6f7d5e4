package api

import (
	"context"
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/patch/estatefile"
)

const estatePath = "/api/v3/estate"

func (h *fakeHosts) ExportSetup() (model.Setup, error) {
	return model.Setup{Labels: map[string]model.Labels{"n1": {"env": "staging"}}}, h.err
}

func (h *fakeHosts) PlanSetup(context.Context, *estatefile.Plan, model.Setup, string) error {
	return h.err
}

func setupMember(t *testing.T, role string) *member {
	m := newMemberFor(t, model.Cluster{ID: "c1", Version: "1.0.0", Level: fsm.Level}, role)
	m.SetReady(m.deps())
	return m
}

func TestApply_ReceiversAndBackups(t *testing.T) {
	m := setupMember(t, "admin")
	apply := func(query, body string, status int, writes bool, part string) {
		t.Helper()
		before := m.cluster.store.Applied()
		answer := m.want(t, "PUT", estatePath+query, body, status, "").Body.String()
		leaks := strings.Contains(answer, "hush") || strings.Contains(answer, "whsec_")
		if wrote := m.cluster.store.Applied() != before; wrote != writes || leaks || !strings.Contains(answer, part) {
			t.Errorf("%s %s: wrote: %t; answered %s", query, body, wrote, answer)
		}
	}
	const file = `{"backups":{"every":"1w","keep":3},"receivers":[{"name":"ops","url":"https://ops.invalid/hush"}]}`
	const nothing = `"changes":[]`
	apply("", `{"receivers":[{"name":"ops"}]}`, 422, false, "receivers/ops: the cluster has no URL")
	apply("", strings.Replace(file, "1w", "0s", 1), 422, false, "backups: every")
	m.hosts.err = model.Problemf(model.Refused, "a later section")
	apply("", file, 422, false, "a later section")
	m.hosts.err = nil
	apply("?dry-run=true", file, 200, false, `"to":"7d"`)
	apply("", file, 200, true, "gets a new key")
	apply("", strings.Replace(file, "1w", "168h", 1), 200, false, nothing)
	exported := m.want(t, "GET", estatePath, "", 200,
		`{"labels":{"n1":{"env":"staging"}},"backups":{"every":"7d","keep":3},"receivers":[{"name":"ops","signed":true}]}`)
	apply("?prune=true", exported.Body.String(), 200, false, nothing)
	apply("", strings.Replace(file, "hush", "hush2", 1), 200, true, `[{"key":"url-file","from":"(old secret)","to":"(new secret)"}]`)
	apply("?prune=true", `{}`, 422, false, "it is empty")
	apply("", `{"receivers":[]}`, 200, false, `"unlisted":[{`)
	apply("?prune=true", `{"receivers":[]}`, 200, true, `"unlisted":[]`)
	m.want(t, "GET", estatePath, "", 200, `{"labels":{"n1":{"env":"staging"}},"receivers":[]}`)
	for _, series := range []string{`"changed"} 3`, `"unchanged"} 3`, `"failed"} 4`} {
		m.says(t, "GET", "/metrics", "", 200, "theseus_estate_applies_total{result="+series)
	}
}

func TestApply_OperatorsLimits(t *testing.T) {
	m := setupMember(t, "operator")
	must(t, m.cluster, fsm.OpBackupSchedule, fsm.BackupSchedule{Schedule: model.BackupSchedule{Every: "1d", Keep: 3}})
	m.want(t, "PUT", estatePath, `{"backups":{"every":"1d","keep":3}}`, 200, "")
	m.want(t, "PUT", estatePath, `{"backups":{"every":"1d","keep":1}}`, 403, "")
	m.says(t, "PUT", estatePath+"?dry-run=true", `{"backups":{"every":"1d","keep":1}}`, 200, "backups: only an admin")
	m.want(t, "PUT", estatePath+"?prune=true", `{"labels":{}}`, 403, "")
	m.want(t, "PUT", estatePath+"?dry-run=true", `{"receivers":[{"name":"ops","url":"https://ops.invalid"}]}`, 403, "")
	m.want(t, "PUT", estatePath+"?dry-run=true", `{"alerts":[{"name":"shop","query":"up","url":"https://shop.invalid"}]}`, 403, "")
}
