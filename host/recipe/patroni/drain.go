package patroni

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/theseusd/theseus/host/recipe/driver"
	"github.com/theseusd/theseus/internal/os/sleep"
)

// slowLimit is how long a busy Patroni may take to answer the drain.
const slowLimit = 30 * time.Second

// balancerWait returns how long a balancer takes to notice a change. The HAProxy of Patroni's manual needs three checks, 3 s apart.
func balancerWait(in *driver.Instance) (time.Duration, error) {
	return in.Seconds("BALANCER_SECONDS", 12*time.Second)
}

// tagFile is the configuration file whose tags prevail.
type tagFile struct {
	path         string
	text, tagged string // its content now, and in a drain
}

// findTagFile returns an error if the drain could not set the tag.
func findTagFile(in *driver.Instance) (f tagFile, err error) {
	files := configFiles(configPath(in))
	if len(files) == 0 {
		return f, errors.New("the configuration is in no file: move it to one")
	}
	f.path = files[len(files)-1]
	if err := unix.Access(f.path, unix.W_OK); err != nil {
		return f, fmt.Errorf("%s: %w: let Patroni's user write it", f.path, err)
	}
	text, err := os.ReadFile(f.path)
	if err != nil {
		return f, err
	}
	f.text = string(text)
	if f.tagged, err = withTag(withoutTag(f.text)); err != nil {
		return f, fmt.Errorf("%s: %w", f.path, err)
	}
	return f, nil
}

// drainLimits prints a warning if the drain cannot take this member out of its balancer.
func drainLimits(_ context.Context, in *driver.Instance) error {
	wait, err := balancerWait(in)
	if err == nil && wait > 0 {
		_, err = findTagFile(in)
	}
	if err != nil {
		fmt.Fprintf(in.Stdout, "reads through a balancer will fail at each stop, since the drain cannot set the tag %s: %v\n", tagName, err)
	}
	return nil
}

// drain makes /replica fail while PostgreSQL still serves, and waits for the balancer. A leader gets the tag too, so that it
// attracts no reads after its hand-over. In a paused cluster only a replica is drained, for the stop of its proxy.
func drain(ctx context.Context, in *driver.Instance) error {
	c, self, err := connect(ctx, in)
	for end := time.Now().Add(slowLimit); errors.Is(err, context.DeadlineExceeded) && ctx.Err() == nil && time.Now().Before(end); {
		c, self, err = connect(ctx, in)
	}
	if err != nil {
		return ctx.Err() // the balancer gets no answer either
	}
	if self.Pause && self.leads() {
		return errPaused
	}
	wait, err := balancerWait(in)
	if err != nil || wait == 0 {
		return err
	}
	f, err := findTagFile(in)
	if err != nil {
		return nil // drainLimits has warned
	}
	if !self.Tags.NoLoadBalance.isOn() {
		if cl, err := c.survey(ctx); err == nil && !cl.readsElsewhere() {
			return nil
		}
		if err := c.setTag(ctx, f); err != nil {
			return err
		}
	}
	info, err := os.Stat(f.path)
	if err != nil || self.leads() {
		return err
	}
	return sleep.OrErr(ctx, min(wait, wait-time.Since(info.ModTime())))
}

// readsElsewhere reports whether a balancer has another replica, also after this member's hand-over.
func (cl cluster) readsElsewhere() bool {
	others := 0
	for _, m := range cl.Members {
		if m.takesReads && m.Name != cl.self.Name {
			others++
		}
	}
	if cl.self.leads() {
		others--
	}
	return others > 0
}

// setTag leaves the time at which the tag took effect as the file's, so that a repeated drain need not wait again.
func (c client) setTag(ctx context.Context, f tagFile) error {
	if err := overwrite(f.path, f.text, f.tagged); err != nil {
		return err
	}
	if err := c.reload(ctx, true); err != nil {
		return err
	}
	return unix.Utimes(f.path, nil)
}

// reload waits until Patroni has read the tag, which it does in its next loop.
func (c client) reload(ctx context.Context, tagged bool) error {
	request, cancel := context.WithTimeout(ctx, max(slowLimit, c.in.RequestLimit()))
	defer cancel()
	code, _, err := c.send(request, http.MethodPost, c.url+"/reload", nil)
	if err == nil && code != http.StatusAccepted && code != http.StatusOK {
		err = fmt.Errorf("status %d", code)
	}
	if err != nil {
		return fmt.Errorf("reload Patroni for the tag %s: %w: check the login with `theseus service test`", tagName, err)
	}
	return driver.Await(ctx, rejoinLimit, time.Second/2, func(ctx context.Context) error {
		self, err := get[status](ctx, c, c.url+"/patroni")
		if err == nil && self.Tags.NoLoadBalance.isOn() != tagged {
			return fmt.Errorf("a reload has not changed the tag %s: see Patroni's log, or set BALANCER_SECONDS=0 in %s",
				tagName, c.in.EnvFile())
		}
		return err
	})
}

// undrain removes the tag once the member streams. It waits for the balancer, since the next host's reads will come here.
func undrain(ctx context.Context, in *driver.Instance) error {
	if err := awaitStreaming(ctx, in); err != nil {
		return err
	}
	removed, err := removeTag(in)
	if err != nil {
		return err
	}
	wait, err := balancerWait(in)
	if err != nil || wait == 0 && !removed {
		return err
	}
	c, self, err := connect(ctx, in)
	if err != nil || scalar(strings.ToLower(c.options[tagPath].Value)).isOn() { // the operator's own tag
		return err
	}
	if self.Tags.NoLoadBalance.isOn() {
		if err := c.reload(ctx, false); err != nil {
			return err
		}
	}
	return sleep.OrErr(ctx, wait)
}

func removeTag(in *driver.Instance) (removed bool, err error) {
	for _, path := range configFiles(configPath(in)) {
		text, err := os.ReadFile(path)
		if err != nil {
			return false, err
		}
		if restored := withoutTag(string(text)); restored != string(text) {
			if err := overwrite(path, string(text), restored); err != nil {
				return false, err
			}
			removed = true
		}
	}
	return removed, nil
}
