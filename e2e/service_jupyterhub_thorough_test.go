//go:build thorough

package e2e

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/internal/testrig/needs"
)

// hubRelease turns the environment $1 into the files of a release in $2. JupyterHub runs alembic from the PATH,
// and that script names the directory of the installation in its first line. A package has no file times, so the
// bytecode must not depend on them.
const hubRelease = `cp -a "$1" "$2"; cd "$2"; rm -r share include conda-meta
sed -i '1c #!/usr/bin/env python3' bin/alembic
bin/python3 -m compileall -q -f --invalidation-mode checked-hash -x '/tests?/' lib/python3.11
cp "$RESTORE" "$RESTORE-obstacles.sql" .`

const hubHost = `useradd --system hub
systemctl start postgresql
runuser -u postgres -- psql -c "CREATE USER hub PASSWORD 'hub-password'" -c 'CREATE DATABASE hub OWNER hub'
(umask 077; printf '%s\n' PGHOST=127.0.0.1 PG{DATABASE,USER}=hub PGPASSWORD=hub-password > /etc/hub.env)
mkdir /etc/hub
cat > /etc/hub/jupyterhub_config.py <<'END'
c.JupyterHub.db_url = "postgresql+psycopg2://"
c.JupyterHub.authenticator_class = "null"
c.JupyterHub.services = [{"name": "test", "api_token": "the-token-of-the-test"}]
c.JupyterHub.load_roles = [{"name": "admin", "services": ["test"]}]
END
cat > /etc/systemd/system/hub.service <<'END'
[Service]
User=hub
StateDirectory=hub
WorkingDirectory=/var/lib/hub
EnvironmentFile=/etc/hub.env
Environment=PATH=/share/proxy/bin:/usr/bin
ExecStart=/opt/hub/bin/python3 -m jupyterhub -f /etc/hub/jupyterhub_config.py
KillMode=mixed
END
systemctl daemon-reload
cd /share
cat > hub.yaml <<'END'
name: hub
from: ">= 4"
unit: hub.service
unit-environment: true
files:
  /opt/hub: hub-$VERSION
running-version: curl -fsS http://127.0.0.1:8000/hub/api/ | cut -d '"' -f 4
healthy: curl -fsS http://127.0.0.1:8000/hub/health
check: psql -c 'SELECT 1'
backup: pg_dump --format custom --file "$THESEUS_BACKUP/hub.dump"
migrations:
  - name: schema
    phase: offline
    run: cd /etc/hub && PATH=$THESEUS_NEW/opt/hub/bin:$PATH python3 -m jupyterhub upgrade-db
    check: cd /etc/hub && PATH=$THESEUS_NEW/opt/hub/bin:$PATH python3 -m jupyterhub.dbutil alembic current | grep head
    undo: $THESEUS_NEW/opt/hub/restore "$THESEUS_BACKUP/hub.dump"
END
for version in 4.1.6 5.4.3; do
	theseus package build hub.yaml --version $version --key ~/packages.key -o hub-$version.zip
done
theseus service adopt hub-4.1.6.zip --yes
systemctl start hub`

// hubLab is one host with JupyterHub and its PostgreSQL. JupyterHub allows only one instance for a database.
type hubLab struct{ hostLab }

func bootHub(t *testing.T) hubLab {
	needs.Root(t)
	ctx := testContext(t)
	l := hubLab{bootRoot(t, must[string](t)(builder.ShopRoot(ctx)), 1).withMembers(v100)}
	env := append(os.Environ(), "RESTORE="+builder.Root()+"/examples/shop/releases/1.0.0/restore")
	for _, version := range []string{"4.1.6", "5.4.3"} {
		installed := filepath.Dir(fromCondaForge(t, "jupyterhub-base="+version, "psycopg2", "python=3.11"))
		must[string](t)(lab.Output(ctx, l.Shared, env, "sh", "-ec", hubRelease, "sh", installed, "hub-"+version))
	}
	proxy := filepath.Dir(fromCondaForge(t, "configurable-http-proxy"))
	must[string](t)(lab.Output(ctx, l.Shared, env, "cp", "-a", proxy, "proxy"))
	l.on(l.Hosts[0], hubHost)
	l.awaitHealthy("hub")
	return l
}

// call sends a request to the API of JupyterHub.
func (l hubLab) call(method, path string) string {
	l.t.Helper()
	const curl = "curl -fsS -H 'Authorization: token the-token-of-the-test' -X "
	return l.on(l.Hosts[0], curl+method+" http://127.0.0.1:8000/hub/api/"+path)
}

func (l hubLab) schema() string {
	l.t.Helper()
	return l.on(l.Hosts[0], `set -a; . /etc/hub.env
pg_dump --schema-only | grep -v '^\\'; psql -c 'TABLE alembic_version'`)
}

// JupyterHub 5 refuses to start on the schema of 4, and 4 on that of 5.
func TestJupyterHub_ForwardAndBack(t *testing.T) {
	t.Parallel()
	l := bootHub(t)
	upgrade := "system upgrade --probation 1s " + l.shared("hub-5.4.3.zip")
	l.call("POST", "users/ada")
	old := l.schema()

	l.theseus(0, upgrade+" --hold")
	wantWords(t, l.call("GET", ""), `"5.4.3"`)
	wantWords(t, l.call("GET", "users"), `"ada"`)
	wantWords(t, l.schema(), "CREATE TABLE public.shares")

	l.theseus(0, "system upgrade rollback --ignore writes") // the new version has served
	l.awaitHealthy("hub")
	wantWords(t, l.call("GET", ""), `"4.1.6"`)
	wantWords(t, l.call("GET", "users"), `"ada"`)
	if got := l.schema(); got != old {
		t.Errorf("after the rollback the schema is:\n%s\nwant:\n%s", got, old)
	}

	l.call("POST", "users/grace")
	l.theseus(0, upgrade+" --soak 0")
	wantWords(t, l.call("GET", ""), `"5.4.3"`)
	wantWords(t, l.call("GET", "users"), `"ada"`, `"grace"`)
}
