package pack

import (
	"testing"

	"github.com/theseusd/theseus/staging"
)

func TestBuild_FilesForSeveralProcessors(t *testing.T) {
	const x64, arm = "node_modules/a/prebuilds/linux-x64/a.node", "node_modules/a/prebuilds/linux-arm64/a.armv8.node"
	for name, c := range map[string]struct {
		files         map[string]byte
		want, refusal string
	}{
		"only addons":   {files: map[string]byte{x64: amd64, arm: arm64}},
		"one addon":     {files: map[string]byte{arm: arm64}, want: "linux/arm64"},
		"with node":     {files: map[string]byte{x64: amd64, arm: arm64, "node": arm64}, want: "linux/arm64"},
		"in file name":  {files: map[string]byte{"lib/x-amd64.so": amd64, "lib/x-aarch64.so": arm64, "run": amd64}, want: "linux/amd64"},
		"plain default": {files: map[string]byte{"engine-debian.node": amd64, "engine-linux-arm64.node": arm64}},
		"npm chose one": {
			files: map[string]byte{x64: amd64, arm: arm64, "node_modules/@img/b-linux-x64/lib/b.node": amd64},
			want:  "linux/amd64",
		},
		"no addon for the program": {
			files:   map[string]byte{arm: arm64, "run": amd64},
			refusal: "/app/run is built for linux/amd64, but /app/" + arm + " for linux/arm64: remove the files",
		},
	} {
		t.Run(name, func(t *testing.T) {
			p := newProject(t, "/app: dist")
			for file, machine := range c.files {
				p.write("dist/"+file, elf(machine), 0o755)
			}
			if c.refusal != "" {
				p.wantRefusal(c.refusal)
				return
			}
			check(t, p.build("app.zip", Options{}))
			facts, err := p.open("app.zip").Verify(t.Context(), staging.Trust{AllowUnsigned: true})
			check(t, err)
			if got := facts.Services[0].Platform; got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}
