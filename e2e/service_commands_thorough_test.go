//go:build thorough

package e2e

import (
	"fmt"
	"os"
	"strings"
	"testing"
)

// describeSelf prints what a process has from its unit.
const describeSelf = `#!/bin/sh
id -gn; id -Gn | tr ' ' '\n' | grep -x extra; umask; ulimit -Sn; ulimit -Hn
cat "$DB_FILE"; cd "$CREDENTIALS_DIRECTORY"; grep '' *
`

// installPair installs and starts two services of one package. The unit app has credentials of every kind.
const installPair = `mount --make-rshared /; useradd --system app; groupadd shared; groupadd extra
mkdir -p /etc/app/certs/old /etc/credstore; cd /etc/app
echo tiger-lily >db; echo leaf >certs/leaf; echo root >certs/old/root; echo stored >/etc/credstore/stored
echo sealed | systemd-creds encrypt --with-key=host --name=sealed - sealed; chmod -R go= /etc/app /etc/credstore
cat >/etc/systemd/system/app.service <<END
[Install]
WantedBy=multi-user.target
[Service]
User=app
Group=shared
SupplementaryGroups=extra
UMask=0027
LimitNOFILE=777:888
RuntimeDirectory=app
EnvironmentFile=/etc/app.env
Environment=DB_FILE=%d/db
LoadCredential=db:/etc/app/db
LoadCredential=certs:/etc/app/certs
LoadCredential=stored
LoadCredential=spare:/etc/app/none
SetCredential=spare:default
LoadCredentialEncrypted=sealed:/etc/app/sealed
$(echo inline | systemd-creds encrypt --with-key=host --pretty --name=inline - -)
ExecStart=/opt/app/serve
END
printf '%s\n' [Install] WantedBy=multi-user.target [Service] User=app RuntimeDirectory=worker \
	ExecStart=/opt/worker/serve >/etc/systemd/system/worker.service
install -d -m 777 /share/data; systemctl daemon-reload; theseus service adopt /share/1.0.0.zip --yes
ln -s /opt/app/env /etc/app.env; systemctl enable --quiet --now app worker`

const servePair = `#!/bin/sh
name=$(basename "$(dirname "$0")")
if [ $name = app ]; then /opt/$name/describe >/share/data/unit; echo key >/run/app/key; fi
cat "/opt/$name/version" >"/run/$name/version"
while sleep 1; do :; done
`

const pairManifest = `name: pair
from: ">= 1.0"
running-version: cat /run/$THESEUS_SERVICE/version
healthy: test -s /run/$THESEUS_SERVICE/version
services:
  - name: app
    unit: app.service
    unit-environment: true
    files: {/opt/app: $VERSION}
    check: %s
    backup: cat /opt/app/version "$DB_FILE" >"$THESEUS_BACKUP/seen"
  - {name: worker, unit: worker.service, files: {/opt/worker: $VERSION}}
migrations:
  - name: schema
    phase: offline
    check: cmp /opt/app/version /share/data/schema
    run: |
      %s
    undo: echo undone $(cat /opt/app/version $THESEUS_OLD/opt/app/version) >/share/data/schema
`

// buildPair builds a release with the manifest's own check and a run command, and returns the package's path.
func (l hostLab) buildPair(version, ownCheck string, run ...string) string {
	l.t.Helper()
	check(l.t, os.Mkdir(l.shared(version), 0o755))
	for name, text := range map[string]string{
		"/serve": servePair, "/describe": describeSelf, "/version": version + "\n", "/env": "RELEASE=" + version + "\n",
		"/login": "#!/bin/sh\ncat /run/app/key\n",
		".yaml":  fmt.Sprintf(pairManifest, ownCheck, strings.Join(run, "\n      ")),
	} {
		check(l.t, os.WriteFile(l.shared(version+name), []byte(text), 0o755))
	}
	const build = "theseus package build /share/%[1]s.yaml --version %[1]s --key packages.key -o /share/%[1]s.zip"
	l.on(l.Hosts[0], fmt.Sprintf(build, version))
	return l.shared(version + ".zip")
}

func TestMigration_RunsAsUnit(t *testing.T) {
	t.Parallel()
	l := bootHosts(t, v100, 1)
	on := func(script string) string { return strings.Join(strings.Fields(l.on(l.Hosts[0], script)), " ") }
	want := func(script, want string) {
		t.Helper()
		if got := on(script); got != want {
			t.Errorf("%s prints %q, want %q", script, got, want)
		}
	}
	const isNew = `grep -x $THESEUS_VERSION /opt/app/version`
	l.buildPair("1.0.0", isNew, "exit 1")
	on(installPair)
	l.awaitHealthy("app")
	l.awaitHealthy("worker")

	file := l.buildPair("2.0.0", isNew, "cd /share/data", "/opt/app/describe >migration", "touch /run/app/scratch",
		"echo $RELEASE $(cat /opt/worker/version $THESEUS_NEW/opt/app/version $THESEUS_OLD/opt/app/version) >seen",
		"grep -c ' theseus ' /proc/1/mountinfo >leaked || true", "cat /opt/app/version >schema")
	l.theseus(0, "system upgrade "+file+shipNow)
	want("cat /share/data/seen /share/data/leaked; ls /run/app", "2.0.0 2.0.0 2.0.0 1.0.0 0 key version")
	want("cat /share/data/migration", on("cat /share/data/unit"))
	wantWords(t, on("cat /share/data/migration"), "shared extra 0027 777 888 tiger-lily", "certs_old_root:root",
		"inline:inline sealed:sealed spare:default stored:stored")
	want("cat /var/backups/theseus-services/app/*/seen", "1.0.0 tiger-lily")

	// The operator sees the cause, and the receipt names only the job.
	file = l.buildPair("3.0.0", isNew, `echo "ERROR: the row of ann, with $(cat "$DB_FILE")"`, "false", "exit 0")
	wantWords(t, strings.Join(strings.Fields(l.theseus(7, "system upgrade "+file+shipNow)), " "), "of ann, with ***")
	want("cat /share/data/schema", "undone 3.0.0 2.0.0")
	l.theseus(0, "system upgrade unstage")
	if final := l.receipt().Final; strings.Contains(final, "ann") || !strings.Contains(final, "schema") {
		t.Errorf("the receipt says: %s", final)
	}

	// A script needs a file that the stop removes.
	pid := on("systemctl show --property MainPID app")
	file = l.buildPair("4.0.0", "/opt/app/login", "/opt/app/login")
	wantWords(t, l.failsChecks("system upgrade "+file+shipNow), "RuntimeDirectoryPreserve=yes")
	want("systemctl show --property MainPID app", pid)
}
