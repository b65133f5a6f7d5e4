package e2e

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/host/recipe"
	"github.com/theseusd/theseus/internal/localrun"
	"github.com/theseusd/theseus/internal/os/shell"
	"github.com/theseusd/theseus/model/manifest"
)

// These tests run the commands of the recipes against Debian's programs, as plain processes.
// `make packages` provides the programs.

const (
	recipeHost     = "127.28.9.100"
	postgresqlTree = "/usr/local/lib/postgresql-15"
)

// recipeInstance is one instance of a recipe's service. Its directory is $DIR and $THESEUS_BACKUP, and also
// serves as the new version's tree. If the test runs as root, all commands run as the user nobody.
type recipeInstance struct {
	t       *testing.T
	service manifest.Service
	dir     string
	user    shell.User
	env     []string
	stop    func()
	launch  *recipe.Launch // if not nil, what a unit would tell the recipe
}

func newRecipeInstance(t *testing.T, name, service string, env ...string) *recipeInstance {
	services := must[manifest.Source](t)(manifest.ParseSource(must[[]byte](t)(recipe.Text(name)), "")).Services
	in := &recipeInstance{t: t, dir: must[string](t)(os.MkdirTemp(after.Dir, service))}
	in.service = services[slices.IndexFunc(services, func(s manifest.Service) bool { return s.Name == service })]
	if os.Geteuid() == 0 {
		in.user = must[shell.User](t)(shell.LookupUser("nobody"))
	}
	check(t, in.user.Own(in.dir))
	in.env = append([]string{"PATH=" + recipeCLI(t) + ":" + os.Getenv("PATH"), "DIR=" + in.dir, "HOME=" + in.dir, "THESEUS_NEW=" + in.dir, "THESEUS_BACKUP=" + in.dir, "THESEUS_SERVICE=" + service, "THESEUS_VERSION=" + in.service.Version}, env...)
	return in
}

// recipeCLI returns a directory with the program theseus that every user can reach.
func recipeCLI(t *testing.T) string {
	dir := must[string](t)(os.MkdirTemp(after.Dir, "cli"))
	check(t, errors.Join(os.Chmod(dir, 0o755), os.Link(cli(t), dir+"/theseus")))
	return dir
}

func recipePort(t *testing.T) string {
	reserved := must[*os.File](t)(localrun.ReservePort(recipeHost))
	t.Cleanup(func() { reserved.Close() })
	_, port, _ := net.SplitHostPort(reserved.Name())
	return port
}

func (in *recipeInstance) try(name, line string) (string, error) {
	launch := recipe.Launch{}
	if in.launch != nil {
		launch = *in.launch
	}
	launch.Limit, launch.CallLimit = cmp.Or(launch.Limit, testTimeout), cmp.Or(launch.CallLimit, time.Minute)
	env := append(slices.Clip(in.env), recipe.LaunchKey+"="+string(must[[]byte](in.t)(json.Marshal(launch))))
	o := shell.Run(testContext(in.t), shell.Command{Name: name, Line: line, Env: env, User: in.user, Timeout: testTimeout, Wordy: true})
	if o.Failure != "" {
		return "", errors.New(o.Failure)
	}
	return strings.TrimSpace(o.Stdout), nil
}

// sh runs a script in the instance's directory.
func (in *recipeInstance) sh(script string) string {
	in.t.Helper()
	return must[string](in.t)(in.try(script, `set -e; cd "$DIR"; `+script))
}

// link puts an installed program at a path of the new tree.
func (in *recipeInstance) link(program, path string) {
	in.t.Helper()
	found, err := exec.LookPath(program)
	if err != nil {
		in.t.Fatalf("%v: run make packages", err)
	}
	in.sh("mkdir -p " + filepath.Dir(path) + "; ln -s " + found + " " + path)
}

// start runs a server in the instance's directory, until stop or the end of the test.
func (in *recipeInstance) start(line string) (pid int) {
	ctx, cancel := context.WithCancel(context.Background())
	cmd := exec.CommandContext(ctx, "sh", "-c", "exec "+line+" >> log 2>&1")
	cmd.Dir, cmd.Env = in.dir, append([]string{"PATH=" + os.Getenv("PATH")}, in.env...)
	cmd.Cancel, cmd.WaitDelay = func() error { return cmd.Process.Signal(syscall.SIGTERM) }, time.Minute
	if os.Geteuid() == 0 {
		cmd.SysProcAttr = &syscall.SysProcAttr{Credential: nobody()}
	}
	in.stop = sync.OnceFunc(func() { cancel(); cmd.Wait() })
	check(in.t, cmd.Start())
	in.t.Cleanup(in.stop)
	in.t.Cleanup(func() {
		if log, _ := os.ReadFile(filepath.Join(in.dir, "log")); in.t.Failed() {
			in.t.Logf("%s\n%s", line, log)
		}
	})
	return cmd.Process.Pid
}

// startAsUnit is like start, and lets the recipe find its settings in the command line and the environment.
func (in *recipeInstance) startAsUnit(line string) (pid int) {
	next := recipe.Process{Args: strings.Split(in.sh(`printf '%s\n' `+line), "\n"), Env: in.env, Dir: in.dir}
	running := next
	running.PID = in.start(line)
	in.launch = &recipe.Launch{Unit: in.service.Unit, Next: next, Running: running}
	return running.PID
}

// logs waits until the server has written a text.
func (in *recipeInstance) logs(text string) {
	in.t.Helper()
	check(in.t, lab.Until(testContext(in.t), text+" in the log", func() (bool, error) {
		log, err := os.ReadFile(filepath.Join(in.dir, "log"))
		return strings.Contains(string(log), text), err
	}))
}

func (in *recipeInstance) run(c manifest.Command) (string, error) {
	if c == manifest.Cluster || c == recipe.Peers { // the manifests imply these
		return in.try(string(c), recipe.Call+in.service.Name+" "+string(c))
	}
	if in.service.Commands[c] == "" {
		in.t.Fatalf("%s has no command %s", in.service.Name, c)
	}
	return in.try(string(c), in.service.Commands[c])
}

// succeeds repeats each command until it succeeds, and returns the output of the last one.
func (in *recipeInstance) succeeds(commands ...manifest.Command) (out string) {
	in.t.Helper()
	for _, c := range commands {
		check(in.t, lab.Until(testContext(in.t), string(c), func() (_ bool, err error) {
			out, err = in.run(c)
			return err == nil, err
		}))
	}
	return out
}

func (in *recipeInstance) fails(c manifest.Command, reason string) {
	in.t.Helper()
	if _, err := in.run(c); err == nil || !strings.Contains(err.Error(), reason) {
		in.t.Errorf("%s: got %v, want a failure with %q", c, err, reason)
	}
}

// awaitFailure repeats a command until it fails with the given reason, which happens once the service has
// noticed a fault.
func (in *recipeInstance) awaitFailure(c manifest.Command, reason string) {
	in.t.Helper()
	check(in.t, lab.Until(testContext(in.t), string(c)+" to fail with "+reason, func() (bool, error) {
		_, err := in.run(c)
		return err != nil && strings.Contains(err.Error(), reason), err
	}))
}

// with returns the instance with more keys in its env file.
func (in *recipeInstance) with(env ...string) *recipeInstance {
	changed := *in
	changed.env = slices.Concat(in.env, env)
	return &changed
}

// reports checks that the running-version command prints the same version as script.
func (in *recipeInstance) reports(script string) {
	in.t.Helper()
	if got, want := in.succeeds(manifest.RunningVersion), in.sh(script); got != want || !manifest.SameVersion(got, want) {
		in.t.Fatalf("running-version prints %q, want %q", got, want)
	}
}

// wantInCluster checks that the first answer of each instance to the command cluster is this one.
func wantInCluster(want string, instances ...*recipeInstance) {
	for _, in := range instances {
		in.t.Helper()
		if got := in.succeeds(manifest.Cluster); got != want {
			in.t.Errorf("cluster of %s prints %q, want %q", in.service.Name, got, want)
		}
	}
}

// wantPeers checks that each instance lists the one address that all servers of these tests have.
func wantPeers(instances ...*recipeInstance) {
	for _, in := range instances {
		in.t.Helper()
		if got := in.succeeds(recipe.Peers); got != recipeHost {
			in.t.Errorf("peers of %s prints %q, want %s", in.service.Name, got, recipeHost)
		}
	}
}

func (in *recipeInstance) unhealthyOnceStopped() {
	in.t.Helper()
	in.succeeds(manifest.Healthy)
	in.stop()
	in.fails(manifest.Healthy, "")
}

// startRecipeNginx starts nginx with some locations, and sets the keys of the nginx recipe.
func startRecipeNginx(t *testing.T, recipe, service, locations string) *recipeInstance {
	address := recipeHost + ":" + recipePort(t)
	in := newRecipeInstance(t, recipe, service, "URL=http://"+address, "BALANCER_SECONDS=0")
	in.env = append(in.env, "NGINX_CONF="+in.dir+"/conf", "PID_FILE="+in.dir+"/pid", "DRAIN_FILE="+in.dir+"/drained")
	in.link("nginx", "usr/sbin/nginx")
	in.sh(`echo "daemon off; pid $DIR/pid; error_log stderr; events {} http { access_log off; server_tokens off;
		$(printf "%s_temp_path $DIR/temp; " client_body proxy fastcgi uwsgi scgi)
		server { listen ` + address + `; ` + locations + ` } }" > conf`)
	in.start("$DIR/usr/sbin/nginx -c $DIR/conf")
	return in
}

func TestRecipe_Nginx(t *testing.T) {
	t.Parallel()
	const ready = `curl -s -o /dev/null -w '%{http_code}' $URL/ready | grep -x `
	in := startRecipeNginx(t, "nginx", "nginx", "location / { return 200; } location = /ready { if (-f $DRAIN_FILE) { return 503; } return 200; }")
	in.succeeds(manifest.Healthy, manifest.Check)
	in.reports("usr/sbin/nginx -v 2>&1 | grep -o '[0-9][0-9.]*'")
	in.succeeds(manifest.Drain, manifest.Healthy)
	in.sh(ready + "503")
	in.succeeds(manifest.Undrain)
	in.sh(ready + "200")
	in.with("DRAIN_FILE=/no/such/file").fails(manifest.Check, "create that directory")
	in.sh("echo 'no_such_directive;' >> conf")
	in.fails(manifest.Check, "no_such_directive")
	in.unhealthyOnceStopped()
}

// nginx stands in for the user's own service.
func TestRecipe_Generic(t *testing.T) {
	t.Parallel()
	in := startRecipeNginx(t, "generic", "myservice", "location = /version { return 200 1.2.3; } location = /health { return 200; }")
	in.reports("echo 1.2.3")
	in.unhealthyOnceStopped()
}
