package api

import (
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
)

func TestControlRoutes_ReturnTrackingProfile(t *testing.T) {
	for _, how := range []string{"pause", "resume", "rollback"} {
		t.Run(how, func(t *testing.T) {
			m := readyMember(t)
			path := "/api/v3/system/upgrade/" + how
			m.upgrader.profile = &model.Profile{Name: model.TrackingProfile, Params: map[string]any{"status": "working"}}
			if a := m.do("POST", path, ""); a.Code != 202 || !strings.Contains(a.Body.String(), `"status":"working"`) {
				t.Errorf("got %d %s", a.Code, a.Body)
			}
			if string(m.upgrader.got) != how || m.upgrader.by != "admin" {
				t.Errorf("%s was requested by %q", m.upgrader.got, m.upgrader.by)
			}

			m.upgrader.err = model.Problemf(model.NotFound, "nothing is staged")
			m.want(t, "POST", path, "", 404, "")
			m.upgrader.err = model.Problemf(model.Conflict, "the upgrade is completed")
			m.want(t, "POST", path, "", 409, "")
			m.want(t, "GET", path, "", 405, "")
		})
	}
}

func TestCheck_ReturnsReport(t *testing.T) {
	m := readyMember(t)
	const path = "/api/v3/system/upgrade/check"
	m.upgrader.report = model.CheckReport{Version: "1.1.0", Archive: "sha256:ab", Findings: []model.Finding{}, Members: []model.CheckMember{
		{ID: "1", Name: "n1", Findings: []model.Finding{{Name: "disk", Severity: model.Hard, What: "full"}}, Replayed: 3, Note: "n", Took: "1s"}}}
	for _, method := range []string{"GET", "POST"} {
		m.want(t, method, path, "", 200, `{"version":"1.1.0","archive":"sha256:ab","ok":false,"findings":[],"members":[{"id":"1","name":"n1","findings":[{"name":"disk","severity":"hard","what":"full"}],"replayed":3,"note":"n","took":"1s"}]}`)
	}
	m.want(t, "POST", path, `{"hold":true}`, 200, "")
	if string(m.upgrader.got) != `{"hold":true}` {
		t.Errorf("run options = %s", m.upgrader.got)
	}
	m.upgrader.err = model.Problemf(model.NotFound, "nothing is staged")
	m.want(t, "POST", path, "", 404, `{"Model":"system","Key":"upgrade/check","Type":"POST","Messages":["nothing is staged"],"Code":404}`)
	m.upgrader.err = model.Problemf(model.Conflict, "the upgrade is in progress")
	m.want(t, "GET", path, "", 409, "")
}

func TestVerify_ReturnsReport(t *testing.T) {
	m := readyMember(t)
	const path = "/api/v3/system/upgrade/verify"
	m.upgrader.verified = model.VerifyReport{Version: "1.1.0", Cluster: "1.0.0", Archive: "sha256:ab", Notes: []string{},
		Members:  []model.VerifyMember{{ID: "1", Name: "n1", Version: "1.1.0", Image: "sha256:cd", Applied: 7, Wrote: true}},
		Findings: []model.Finding{{Name: model.FindingRead, Severity: model.Hard, Member: "n1", What: "stale"}}}
	for _, method := range []string{"GET", "POST"} {
		m.want(t, method, path, "", 200, `{"version":"1.1.0","cluster":"1.0.0","archive":"sha256:ab","ok":false,"members":[{"id":"1","name":"n1","observer":false,"ok":false,"version":"1.1.0","image":"sha256:cd","applied":7,"wrote":true,"read":false}],"findings":[{"name":"read","severity":"hard","member":"n1","what":"stale"}],"notes":[]}`)
	}
	m.upgrader.err = model.Problemf(model.Conflict, "the upgrade is in progress")
	m.want(t, "GET", path, "", 409, `{"Model":"system","Key":"upgrade/verify","Type":"GET","Messages":["the upgrade is in progress"],"Code":409}`)
}

func TestAPIShapes_OmitVerifyRoute(t *testing.T) {
	shapes, err := readyMember(t).Shapes(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	for at := range shapes {
		if strings.Contains(at, "upgrade/verify") {
			t.Errorf("asked for %s", at)
		}
	}
}

func TestRollback_PassesOnWhatToIgnore(t *testing.T) {
	m := readyMember(t)
	m.upgrader.profile = &model.Profile{}
	m.want(t, "POST", "/api/v3/system/upgrade/rollback?ignore=writes,backup", "", 202, "")
	m.want(t, "POST", "/api/v3/system/upgrade/rollback?ignore=quorum", "", 400, "")
	if got := string(m.upgrader.got); got != "rollback backup writes" {
		t.Errorf("the last request was %q", got)
	}
}
