package binary

import (
	"os"
	"path/filepath"
	"testing"
	"time"
)

func TestRunHashed_PassesOnlyCallersImage(t *testing.T) {
	t.Setenv(imageVariable, "inherited")
	next := filepath.Join(t.TempDir(), "next")
	script := `#!/bin/sh
echo '{"v":4,"version":"1","platform":"p","image":"'${` + imageVariable + `:-hashed}'"}'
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
