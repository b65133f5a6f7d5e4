//go:build thorough

package e2e

import "testing"

// The migration waits for /run/go. Its child has a session of its own.
const nginxMigration = `unit-environment: true
migrations:
  - name: fill
    phase: migrate
    check: none
    run: |
      echo began >>/run/journal; echo "password $DB_PASSWORD $UNIT_TOKEN"; setsid --fork sleep 7777
      until [ -e /run/go ]; do sleep 0.01; done
`

func TestRootHelper_Migration(t *testing.T) {
	t.Parallel()
	h := bootNginx(t)
	h.adoptAndUpgrade()
	h.run("cat >>nginx.yaml <<'END'\n" + nginxMigration + "END\n" +
		`mkdir -p /etc/theseus/services; echo DB_PASSWORD=hunter22 >/etc/theseus/services/nginx.env
		printf '[Service]\nEnvironment=UNIT_TOKEN=swordfish\n' >/run/units/nginx.service.d/env.conf
		systemctl daemon-reload
		theseus package build nginx.yaml --version ` + h.next + ` --key release.key -o data.zip; call upgrade data.zip`)
	gone := func(id string) string {
		return `await 'call attempt ` + id + ` | grep -q Gone:true'; call attempt ` + id
	}

	h.run(`call attempt one; await '[ -e /run/journal ]'; systemctl kill --signal=KILL theseus-service-helper.service
		await 'call attempt one | grep -q password'; call attempt one`, "password *** ***", "Gone:false")
	h.run("call attempt two", "an earlier attempt at fill still runs")
	h.run("theseus service release nginx || true", "the migration fill of nginx runs on this host")
	h.run("touch /run/go; "+gone("one")+"; wc -l </run/journal; pgrep -cfx 'sleep 7777' || true", "failure: <nil>\n1\n0")

	h.run(`rm /run/go /run/journal; call attempt three; await '[ -e /run/journal ]'
		systemctl kill --signal=KILL theseus-migration-nginx.service; `+gone("three"), "ended without a result", "Retry:false")
}
