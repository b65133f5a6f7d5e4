package main

import (
	"context"

	"github.com/theseusd/theseus/e2e/lab"
)

// offlineApp is a service of which each release needs an outage. Its unit NAME.service runs /opt/NAME on port 8000,
// and its manifest is /share/NAME/NAME.yaml.
type offlineApp struct {
	name  string
	hosts int // including those that run no instance
	// start runs release 1.0.0, and returns the hosts with an instance.
	start func(context.Context, *lab.Builder, *lab.Network) (*lab.Network, error)
	// release is a script that turns the directory dist into release 1.0.$ROUND.
	release string
	// backup and migrate are the commands of the manifest, for a playbook.
	backup, migrate string
}

const shopOrders = 100_000

// renameItem renames the column once more in each round.
const renameItem = `old=item$((ROUND - 1)) new=item$ROUND
[ $ROUND != 1 ] || old=item
last=$(basename $(ls dist/shop/migrations/0*.py | tail -n 1) .py)
sed -i "s/\b$old\b/$new/" dist/shop/models.py
cat > dist/shop/migrations/$(printf %04d $((ROUND + 1)))_rename.py <<END
from django.db import migrations

class Migration(migrations.Migration):
    dependencies = [("shop", "$last")]
    operations = [migrations.RenameField("order", "$old", "$new")]
END
echo 1.0.$ROUND > dist/VERSION`

const asShop = "set -a; . /etc/shop.env; runuser -u shop -- "

// offlineShop is examples/shop without its drain, because the clients use no balancer.
var offlineShop = offlineApp{
	name:    "shop",
	hosts:   4,
	start:   startShop,
	release: renameItem,
	backup:  asShop + "pg_dump --format custom --file /tmp/shop.dump",
	migrate: asShop + "/opt/shop/manage migrate",
}

func startShop(ctx context.Context, b *lab.Builder, n *lab.Network) (*lab.Network, error) {
	shop, err := lab.NewShop(b, n)
	if err != nil {
		return nil, err
	}
	if err := shop.Start(ctx); err != nil {
		return nil, err
	}
	if err := shop.AddOrders(ctx, shopOrders); err != nil {
		return nil, err
	}
	_, err = shop.Backend.Run(ctx, "systemctl stop haproxy; sed -i '/^drain:/d; /^undrain:/d' "+lab.ShopDir+"/shop.yaml")
	return shop.Network, err
}

// lightFiles writes a service that starts in milliseconds: an HAProxy that answers by itself. Its data is one file.
const lightFiles = `mkdir -p /share/light/dist; cd /share/light
echo 0 > db; chmod 666 db; echo 0 > dist/schema; cp /usr/sbin/haproxy dist
printf '%s\n' 'global' 'maxconn 100' 'nbthread 1' 'frontend light' 'mode http' 'bind :8000' 'timeout client 1m' \
	'http-request return status 200 content-type text/plain string 1.0.0' > dist/light.cfg
printf '%s\n' '[Service]' Type=notify User=nobody WorkingDirectory=/opt/light SuccessExitStatus=143 \
	'ExecStart=/opt/light/haproxy -Ws -f /opt/light/light.cfg' KillMode=mixed > light.service
cat > light.yaml <<'END'
name: light
unit: light.service
files: {/opt/light: dist}
running-version: curl -fsS http://127.0.0.1:8000/version
healthy: curl -fsS http://127.0.0.1:8000/health
check: test -r /share/light/db
backup: cp /share/light/db "$THESEUS_BACKUP/db"
migrations:
  - name: schema
    phase: offline
    run: cp $THESEUS_NEW/opt/light/schema /share/light/db
    check: cmp $THESEUS_NEW/opt/light/schema /share/light/db
    undo: cp "$THESEUS_BACKUP/db" /share/light/db
END`

func offlineLight(hosts int) offlineApp {
	return offlineApp{
		name:    "light",
		hosts:   hosts,
		start:   startLight,
		release: `echo $ROUND > dist/schema; sed -i "s/string .*/string 1.0.$ROUND/" dist/light.cfg`,
		backup:  "cp /share/light/db /tmp/db",
		migrate: "cp /opt/light/schema /share/light/db",
	}
}

func startLight(ctx context.Context, _ *lab.Builder, n *lab.Network) (*lab.Network, error) {
	if _, err := n.Hosts[0].Run(ctx, lightFiles); err != nil {
		return nil, err
	}
	return n, n.Each(ctx, `cd /share/light; cp -R dist /opt/light; cp light.service /etc/systemd/system
systemctl daemon-reload; systemctl start light`)
}
