package run

import (
	"bytes"
	"encoding/json"
	"flag"
	"io"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/theseusd/theseus/client"
)

var update = flag.Bool("update", false, "draw the pictures again")

// The responses were recorded from real members, without the clients' timelines.
func TestScreen_Fits80x24(t *testing.T) {
	for name, at := range map[string]string{"rolling": "2026-12-22T00:58:16Z", "failed": "2026-12-22T01:02:08Z"} {
		t.Run(name, func(t *testing.T) {
			got := picture(t, "testdata/"+name+".json", at)
			file := "testdata/" + name + ".txt"
			if *update {
				if err := os.WriteFile(file, []byte(got), 0o644); err != nil {
					t.Fatal(err)
				}
			}
			want, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(string(want), got); diff != "" {
				t.Errorf("(-want +got):\n%s", diff)
			}
			lines := strings.Split(strings.TrimSuffix(got, "\n"), "\n")
			if len(lines) > 23 {
				t.Errorf("%d lines plus the cursor's exceed 24", len(lines))
			}
			for _, line := range lines {
				if len(line) > 79 {
					t.Errorf("%d columns would wrap at 80: %s", len(line), line)
				}
			}
		})
	}
}

// picture returns the first frame drawn for a recorded response, at the time of the recording.
func picture(t *testing.T, file, at string) (drawn string) {
	raw, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	var profile struct{ Params client.Upgrade }
	if err := json.Unmarshal(raw, &profile); err != nil {
		t.Fatal(err)
	}
	then, err := time.Parse(time.RFC3339, at)
	if err != nil {
		t.Fatal(err)
	}
	synctest.Test(t, func(t *testing.T) { // the fake clock stands still while the frame is drawn
		var out bytes.Buffer
		s := &transcriptPrinter{screen: OpenScreen(&out, false, func() (int, int) { return 80, 24 }), printed: []string{}}
		profile.Params.Raw = raw
		profile.Params.Ahead = time.Until(then)
		s.see(profile.Params)
		drawn = strings.NewReplacer("\r", "", "\x1b[K", "", "\x1b[J", "").Replace(out.String())
		s.screen.Close(&out)
	})
	return drawn
}

func TestQuickstart_ShowsCurrentUpgradeScreen(t *testing.T) {
	page, err := os.ReadFile("../../../docs/tutorials/quickstart.md")
	if err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(string(page), "```\n"+picture(t, "testdata/rolling.json", "2026-12-22T00:58:16Z")+"```\n") {
		t.Error("put testdata/rolling.txt into docs/tutorials/quickstart.md")
	}
}

func TestScreen_RunOfHostsThatHasCompleted(t *testing.T) {
	for _, c := range []struct {
		name     string
		run      client.Upgrade
		replayed bool
	}{
		{"completed", client.Upgrade{Kind: "hosts", Completed: true}, false},
		{"running", client.Upgrade{Kind: "hosts"}, true},
		{"an upgrade", client.Upgrade{Completed: true}, true},
	} {
		var out strings.Builder
		s := &transcriptPrinter{screen: OpenScreen(io.Discard, false, func() (int, int) { return 80, 24 })}
		c.run.Transcript = []string{"2026-01-01T00:00:00Z n1: draining"}
		s.see(withRaw(t, c.run))
		s.screen.Close(&out)
		if strings.Contains(out.String(), "draining") != c.replayed {
			t.Errorf("%s: the terminal shows %q", c.name, &out)
		}
	}
}
