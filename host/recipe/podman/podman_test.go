package podman

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/host/recipe"
	"github.com/theseusd/theseus/host/recipe/driver"
)

// fakePodman notes its arguments, and prints a running container with the health check $TEST.
const fakePodman = `#!/bin/sh
echo "$*" > "$0.called"
echo '[{"State": {"Status": "running"}, "Config": {"Healthcheck": {"Test": '"$TEST"'}}}]'`

func TestProbe_RunsHealthCheck(t *testing.T) {
	program := t.TempDir() + "/podman"
	if err := os.WriteFile(program, []byte(fakePodman), 0o755); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ args, test, want string }{
		{"run --name kv image etcd --name n1", `["CMD", "up", "-q"]`, "exec -- kv up -q"},
		{"run -dit --rm -e A=1 -p80:80 --name=kv --init image --name n1", `["CMD-SHELL", "a || b"]`, "exec -- kv /bin/sh -c a || b"},
		{"--root run --syslog container run -dp 80 --name kv image load docker-archive:/a", `["up"]`, "--root run --syslog exec -- kv up"},
		{"run --memory-swap -1 --new-switch --name kv -- image --name n1", `["up"]`, "exec -- kv up"},
	} {
		next := recipe.Process{Args: append([]string{program}, strings.Fields(c.args)...), Env: []string{"TEST=" + c.test}}
		_, err := probe(t.Context(), driver.NewInstance(recipe.Launch{Next: next, CallLimit: time.Hour}, func(string) string { return "" }, nil))
		if got, _ := os.ReadFile(program + ".called"); err != nil || string(got) != c.want+"\n" {
			t.Errorf("%s: got %q, %v; want %q", c.args, got, err, c.want)
		}
	}
}

func TestStarts_OtherCommands(t *testing.T) {
	for _, line := range []string{"podman healthcheck run 5f3a", "podman exec kv npm run sweep", "podman --root", "docker run image"} {
		if starts(recipe.Launch{Next: recipe.Process{Args: strings.Fields(line)}}) {
			t.Errorf("%q counts as a container's unit", line)
		}
	}
}
