package unit

import (
	"slices"
	"testing"
	"time"

	"github.com/theseusd/theseus/internal/testrig/fakehost"
)

func TestSurvey_Companions(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		h.Unit(app.Name, fakehost.Props{"RequiredBy": []string{"idle", "ending", "died", "recovered"}, "TriggeredBy": []string{"socket"}})
		h.Unit("idle", fakehost.Inactive, fakehost.Props{"BoundBy": []string{"job", app.Name}})
		h.Unit("ending", fakehost.Props{"ActiveState": "deactivating"})
		h.Unit("job", fakehost.Props{"ActiveState": "activating"})
		h.Unit("died", fakehost.Props{"NRestarts": uint32(1), "ActiveEnterTimestamp": uint64(time.Now().UnixMicro())})
		h.Unit("recovered", fakehost.Props{"NRestarts": uint32(1)})
		h.Unit("socket")
		got, err := app.Survey(h.Context())
		h.Check(err)
		fakehost.Equal(h, got, Survey{Companions: []Companion{{Name: "died", Unsteady: true}, {Name: "job", Unsteady: true}, {Name: "recovered"}, {Name: "socket", Trigger: true}}})
	})
}

func TestAgain_DropsUnitsThatCannotStart(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		h.Unit("manual")
		h.Unit("wanted", fakehost.Props{"WantedBy": []string{"a"}})
		h.Unit("required", fakehost.Props{"RequiredBy": []string{"a"}})
		all := []Companion{{Name: "new"}, {Name: "wanted"}, {Name: "required"}, {Name: "manual"}, {Name: "removed"}}
		for rebooted, want := range map[bool][]Companion{false: all[:4], true: all[:3]} {
			got, err := app.Again(h.Context(), slices.Clone(all[:2]), all[1:], rebooted)
			h.Check(err)
			fakehost.Equal(h, got, want)
		}
	})
}

func TestSurvey_Hazards(t *testing.T) {
	type testCase struct {
		own, web fakehost.Props
		want     string
	}
	missing := []fakehost.Exec{{Path: "/gone"}}
	fakehost.Each(t, map[string]testCase{
		"harmless settings":       {own: fakehost.Props{"SuccessAction": "none", "KillMode": "none", "ExecStop": missing, "UpheldBy": []string{"gone"}, "Requires": []string{"idle"}, "Requisite": []string{"web"}}},
		"harmless in a dependent": {web: fakehost.Props{"RefuseManualStop": true, "RefuseManualStart": true, "WantedBy": []string{app.Name}, "KillMode": "none", "NeedDaemonReload": true}},
		"stops theseusd":          {web: fakehost.Props{"Id": "theseusd.service"}, want: "certain: theseusd.service, which stops with app.service, performs"},
		"masked":                  {own: fakehost.Props{"LoadState": "masked"}, want: "certain: app.service is masked"},
		"refuses a stop":          {own: fakehost.Props{"RefuseManualStop": true}, want: "RefuseManualStop"},
		"refuses a start":         {web: fakehost.Props{"RefuseManualStart": true, "WantedBy": []string{"other"}}, want: "RefuseManualStart"},
		"kills nothing":           {own: fakehost.Props{"KillMode": "none"}, want: "KillMode=none"},
		"actions":                 {own: fakehost.Props{"SuccessAction": "reboot", "FailureAction": "reboot"}, want: "certain: ...SuccessAction...possible: ...FailureAction"},
		"upheld":                  {own: fakehost.Props{"UpheldBy": []string{"web"}}, want: "web has Upholds="},
		"lost dependency":         {own: fakehost.Props{"Requires": []string{"gone"}}, want: "needs gone, which is not-found"},
		"requisite":               {own: fakehost.Props{"Requisite": []string{"idle"}}, want: "Requisite=idle"},
		"lost files":              {own: fakehost.Props{"EnvironmentFiles": []fakehost.File{{Path: "/env"}}, "ExecStart": missing}, want: "/env is missing.../gone is missing"},
		"optional files":          {own: fakehost.Props{"EnvironmentFiles": []fakehost.File{{Path: "/env", Optional: true}, {Path: "/etc/*"}}, "ExecStart": []fakehost.Exec{{Path: "/gone", MayFail: true}, {Path: "sh"}, {Path: "/bin/sh"}}}},
		"own root":                {own: fakehost.Props{"ExecStart": missing, "RootImage": "/image"}},
		"own mounts":              {own: fakehost.Props{"ExecStart": missing, "BindReadOnlyPaths": []fakehost.File{{Path: "/a"}}}},
	}, func(h *fakehost.Host, c testCase) {
		h.Unit(app.Name, fakehost.Props{"RequiredBy": []string{"web"}}, c.own)
		h.Unit("web", c.web)
		h.Unit("idle", fakehost.Inactive)
		s, err := app.Survey(h.Context())
		h.Check(err)
		got := ""
		for _, found := range s.Hazards {
			got += map[bool]string{false: "certain: ", true: "possible: "}[found.Possible] + found.String()
		}
		h.Says(got, c.want)
	})
}

func TestUnmetConditions_AsksSystemdAnalyze(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		p := properties{"Conditions": [][]any{{"A", false, false, "/run/a"}, {"B", false, true, "/run/b"}, {"C", true, true, "/run/c"}, {"D", false, true, "/d"}}}
		for script, want := range map[string]string{
			"echo 'C=|!/run/c failed.'":       "",
			"echo Unknown operation; exit 1":  "",
			"echo 'D=!/d failed.'; exit 1":    "D=!/d",
			"echo Conditions failed.; exit 1": "A=/run/a, C=|!/run/c, D=!/d",
		} {
			h.Answer("systemd-analyze", script)
			fakehost.Equal(h, unmetConditions(h.Context(), p), want)
		}
	})
}
