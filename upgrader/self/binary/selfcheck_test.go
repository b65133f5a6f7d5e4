package binary

import (
	"encoding/json"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

func TestReport_ConvertsToOlderVersion(t *testing.T) {
	full := SelfCheckReport{V: SelfCheckVersion, Version: "1", Image: "i", Platform: "p", Digest: "d", Findings: []string{"f"},
		Replayed: 3, Tried: "t", Steps: []string{"s"}, Capabilities: 5}
	for asked, want := range map[int]SelfCheckReport{
		0:                    {V: 1, Version: "1", Image: "i", Platform: "p", Digest: "d", Findings: []string{"f"}},
		1:                    {V: 1, Version: "1", Image: "i", Platform: "p", Digest: "d", Findings: []string{"f"}},
		SelfCheckVersion:     full,
		SelfCheckVersion + 1: full,
	} {
		if diff := cmp.Diff(want, full.As(asked)); diff != "" {
			t.Errorf("asked for %d: %s", asked, diff)
		}
	}
	raw, err := json.Marshal(full.As(1))
	if err != nil || string(raw) != `{"v":1,"version":"1","image":"i","platform":"p","digest":"d","findings":["f"]}` {
		t.Errorf("the first version is %s, %v", raw, err)
	}
}

func TestRunHashed_PassesOnlyCallersImage(t *testing.T) {
	t.Setenv(imageVariable, "inherited")
	next := filepath.Join(t.TempDir(), "next")
	script := `#!/bin/sh
echo '{"v":1,"version":"1","platform":"p","image":"'${` + imageVariable + `:-hashed}'"}'
`
	if err := os.WriteFile(next, []byte(script), 0o755); err != nil {
		t.Fatal(err)
	}
	for image, want := range map[string]string{"": "hashed", "sha256:known": "sha256:known"} {
		got, err := RunHashedSelfCheck(t.Context(), next, image, nil, 5*time.Minute)
		if err != nil || got[0].Image != want {
			t.Errorf("given %q: %+v, %v", image, got, err)
		}
	}
}

func TestImage_TakenFromEnvironmentOrComputed(t *testing.T) {
	own, err := RunningImage()
	if err != nil {
		t.Fatal(err)
	}
	for given, want := range map[string]string{"": own, "sha256:known": "sha256:known"} {
		t.Setenv(imageVariable, given)
		if got, err := SelfCheckImage(); err != nil || got != want {
			t.Errorf("given %q: %q, %v", given, got, err)
		}
	}
}
