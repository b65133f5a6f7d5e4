package e2e

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
)

// nginxHost is a systemd host that runs nginx as a forking unit, and has the root helper.
// testdata/servicecall plays the member, and runs under theseusd's unit.
type nginxHost struct {
	operator
	old, next string // versions
}

const nginxManifest = `name: nginx
version: 0.0.0
unit: nginx.service
files:
  /usr/sbin/nginx: nginx.new
  /usr/share/nginx: share
running-version: curl -fsSI --unix-socket /run/web.sock http://web/ | sed -n 's|^Server..nginx/||p'
healthy: curl -fsS --unix-socket /run/web.sock http://web/
`

// nginxSetup needs the functions of nginxFunctions. While /run/gate exists, a stop of nginx waits.
const nginxSetup = `
mkdir -p /etc/nginx /var/log/nginx /var/lib/nginx; cp -a /usr/share/nginx share
echo 'pid /run/nginx.pid; events {} http { server { listen unix:/run/web.sock; return 200; } }' > /etc/nginx/nginx.conf
echo new > share/page
units; systemctl start nginx
old=$(/usr/sbin/nginx -v 2>&1 | cut -d / -f 2)
sed "s|nginx/$old|nginx/${old%?}9|g" /usr/sbin/nginx > nginx.new; chmod +x nginx.new
theseus package build nginx.yaml --version "${old%?}9" --key release.key -o next.zip >/dev/null 2>&1
echo "$old ${old%?}9"`

const nginxFunctions = `
units() {
	mkdir -p /run/units/{nginx,member}.service.d
	printf '[Unit]\nStartLimitBurst=2\nStartLimitIntervalSec=1h\n[Service]\nRestart=on-failure\nRestartSec=0\nExecStopPost=/bin/sh -c "rm -f /run/web.sock; touch /run/stopped; while [ -e /run/gate ]; do sleep 0.01; done"\n' > /run/units/nginx.service.d/test.conf
	cp member.service /run/units
	systemctl daemon-reload
}
begin() { rm -f /run/answer; echo "CALL=$*" > /run/call; systemctl start ${wait---no-block} member; }
call() { wait= begin "$@"; cat /run/answer; }
await() { until eval "$1"; do sleep 0.01; done; }
`

func (h nginxHost) run(script string, want ...string) string {
	h.t.Helper()
	out := h.types(". ./functions; " + script)
	for _, part := range want {
		if !strings.Contains(out, part) {
			h.t.Fatalf("%s: the output lacks %q", script, part)
		}
	}
	return out
}

func shippedFile(t *testing.T, path string) string {
	return string(must[[]byte](t)(os.ReadFile(filepath.Join(builder.Root(), path))))
}

// startNginx starts nginx on a machine that has it, theseus and the helper's units.
func startNginx(o operator) nginxHost {
	t := o.t
	member := must[string](t)(builder.Once("servicecall", func(path string) error {
		_, err := lab.Output(testContext(t), builder.Root(), nil, "go", "build", "-ldflags=-s -w", "-o", path, "./e2e/testdata/servicecall")
		return err
	}))
	check(t, os.Chmod(o.dir, 0o755))
	check(t, lab.CopyFile(member, filepath.Join(o.dir, "servicecall")))
	for name, text := range map[string]string{
		"functions": nginxFunctions, "nginx.yaml": nginxManifest,
		"release.key":     string(must[[]byte](t)(os.ReadFile(key(t, "release")))),
		"release.key.pub": string(must[[]byte](t)(os.ReadFile(key(t, "release") + ".pub"))),
		"member.service": shippedFile(t, "docs/systemd/theseusd.service") + "\n[Service]\nType=oneshot\nRestart=no\nWatchdogSec=0\nTimeoutStartSec=infinity\nExecStartPre=\nExecStart=\n" +
			"ExecStart=" + o.dir + "/servicecall $CALL\nEnvironmentFile=/run/call\nStandardOutput=file:/run/answer\nWorkingDirectory=" + o.dir + "\n",
	} {
		check(t, os.WriteFile(filepath.Join(o.dir, name), []byte(text), 0o644))
	}
	h := nginxHost{operator: o}
	h.old, h.next, _ = strings.Cut(h.run(nginxSetup), " ")
	return h
}

func (h nginxHost) wantRunning(version string) {
	h.t.Helper()
	h.run("call probe", "Healthy:true", "Version:"+version+" ", "Stale: Unproven: ")
}

// adoptAndUpgrade adopts nginx and upgrades it to the next version. The old version is kept for rollback.
func (h nginxHost) adoptAndUpgrade() {
	pid := h.run("cat /run/nginx.pid")
	h.run("theseus service adopt next.zip --yes || true", "add --trusted-key")
	h.run(`printf '[Service]\nExecStart=/bin/sleep infinity\n' > /run/units/other.service; systemctl daemon-reload; systemctl start other
		sed s/nginx.service/other.service/ nginx.yaml > other.yaml; theseus package build other.yaml --version `+h.next+` --key release.key -o other.zip
		theseus service adopt other.zip --trusted-key release.key.pub --yes || stat -c %F /usr/sbin/nginx`, "other.service runs none of the adopted files", "regular file")
	h.run("theseus service adopt next.zip --trusted-key release.key.pub --yes; test -e $(readlink /proc/"+pid+"/exe | tr -d ' ') && echo kept", "adopted nginx "+h.old, "kept")
	h.run("call services", "Issues:[]")
	h.wantRunning(h.old)
	h.run("call upgrade next.zip; cat /usr/share/nginx/page", "{Failure: ", "new")
	h.wantRunning(h.next)
}

// upgradeTo installs a shell script as the program of the same version, and switches to it.
func (h nginxHost) upgradeTo(script, timeout string) string {
	return h.run(`printf '#!/bin/sh\n%s\n' "` + script + `" > nginx.new; { cat nginx.yaml; echo timeout: ` + timeout + `; } > bad.yaml
		theseus package build bad.yaml --version ` + h.next + ` --key release.key -o bad.zip; call upgrade bad.zip`)
}

func (h nginxHost) reboot() {
	check(h.t, h.m.Reboot(testContext(h.t)))
	h.run("units; systemctl start nginx")
}

// bootNginx boots a host that runs nginx, with the root helper of this source.
func bootNginx(t *testing.T) nginxHost {
	dir := must[string](t)(os.MkdirTemp("/opt", "theseus-e2e-"))
	check(t, after.Include(dir))
	t.Cleanup(func() { os.RemoveAll(dir) })
	units := map[string]string{"nginx.service": "[Service]\nType=forking\nPIDFile=/run/nginx.pid\nExecStart=/usr/sbin/nginx\n"}
	for _, name := range []string{"theseus-service-helper.socket", "theseus-service-helper.service"} {
		units[name] = shippedFile(t, "deploy/package/"+name)
	}
	for name, from := range map[string]string{"theseus": cli(t), "theseusd": filepath.Join(binaries(t, v100), "theseusd"), "nginx": must[string](t)(exec.LookPath("nginx"))} {
		check(t, lab.CopyFile(from, filepath.Join(dir, name)))
	}
	m, err := lab.BootSystemd(testContext(t), t.TempDir(), dir, units)
	check(t, err)
	t.Cleanup(func() { check(t, m.Halt(context.Background())) })
	o := operator{t, m, dir}
	o.types(`id theseus || useradd --system theseus; mkdir -p /opt/theseus/bin /usr/share/nginx /usr/lib/theseus
		rm -f /usr/bin/theseus; ln -s "$PWD/theseus" /usr/bin; ln -sf "$PWD/theseusd" /usr/lib/theseus; install nginx /usr/sbin`)
	return startNginx(o)
}

func TestRootHelper_Nginx(t *testing.T) {
	t.Parallel()
	h := bootNginx(t)
	h.adoptAndUpgrade()

	// Query systemd both as root and as a member that has no bus daemon.
	h.run("./servicecall present nginx.service; ./servicecall present web.service /usr/sbin/nginx; ./servicecall present web.service /bin/web; call present nginx.service",
		`"runs nginx.service"`+"\n"+`"runs its files as nginx.service"`+"\n"+`""`+"\n"+`"runs nginx.service"`)

	// The unit runs a different tree from the one that the "current" link points to.
	h.run(`cd /usr/lib/theseus-services/nginx; now=$(readlink current); ln -sfn "$(basename "$(grep -l '"baseline": true' ./*.json)" .json)" current
		call probe; ln -sfn "$now" current`, "runs /usr/lib/theseus-services/nginx/", "in nginx.service, which is not in the current tree")

	// The caller and the helper are killed while the service stops, and the call is not repeated.
	h.run(`rm /run/stopped; touch /run/gate; begin back; await '[ -e /run/stopped ]'
		systemctl stop member; systemctl kill --signal=KILL theseus-service-helper.service; rm /run/gate
		await '! grep -q intent /usr/lib/theseus-services/nginx/state.json'`)
	h.wantRunning(h.old)
	h.run("call upgrade next.zip", "{Failure: ")

	// A version that exits uses up the unit's start limit.
	if out := h.upgradeTo("exit 1", "5m"); !strings.Contains(out, "the start of nginx.service failed") {
		t.Fatal("the start did not fail")
	}
	h.run(`await 'systemctl --quiet is-failed nginx'; call back`, "{Failure: ")
	h.wantRunning(h.next)

	h.reboot()
	h.run("call services", "needs the root helper", "systemctl enable --now theseus-service-helper.socket")
	h.run("systemctl start theseus-service-helper.socket; stat -c '%U %G %a' /run/theseus-service-helper.sock", "root theseus 660")
	h.wantRunning(h.next)

	h.run("theseus service release nginx; systemctl restart nginx; stat -c %F /usr/sbin/nginx /usr/share/nginx; /usr/sbin/nginx -v", "regular file\ndirectory", h.next)
}
