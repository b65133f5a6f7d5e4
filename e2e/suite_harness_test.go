package e2e

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/internal/localrun"
)

// harnessEnv makes the test binary act as a harness. It holds the directory of the binaries.
const harnessEnv = "E2E_HARNESS"

// playHarness starts a member without a parent-death signal, prints its directory, and waits to be killed.
func playHarness(bin string) error {
	after, err := localrun.StartReaper("theseus-harness-")
	if err != nil {
		return err
	}
	c, err := lab.Start(context.Background(), lab.Plan{Dir: filepath.Join(after.Dir, "cluster"), Bin: bin, Size: 1, User: nobody(), Prepare: setcap(caps)})
	if err != nil {
		return errors.Join(err, c.Close(context.Background()), after.End())
	}
	fmt.Println(after.Dir)
	select {}
}

func TestHarness_KilledLeavesNoMembers(t *testing.T) {
	t.Parallel()
	cmd := exec.Command("/proc/self/exe")
	cmd.Env = append(os.Environ(), harnessEnv+"="+binaries(t, v100))
	cmd.Stderr = t.Output()
	out := must[io.ReadCloser](t)(cmd.StdoutPipe())
	check(t, cmd.Start())
	dir := strings.TrimSpace(must[string](t)(bufio.NewReader(out).ReadString('\n')))
	if all := must[[]lab.Process](t)(lab.ProcessesIn(dir)); len(all) == 0 {
		t.Errorf("no member runs in %q", dir)
	}

	check(t, cmd.Process.Kill())
	cmd.Wait()

	check(t, lab.Until(testContext(t), "nothing to be left", func() (bool, error) {
		all, err := lab.ProcessesIn(dir)
		_, stat := os.Stat(dir)
		return err == nil && len(all) == 0 && os.IsNotExist(stat), err
	}))
}
