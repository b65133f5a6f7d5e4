//go:build thorough

package e2e

import "testing"

// shop defines the functions for a service that reads its version from its working directory, ten times a second.
const shop = `
shop_unit() { unit shop.service [Service] Type=exec User=nobody RuntimeDirectory=shop WorkingDirectory=/srv/shop \
	'ExecStart=/srv/shop/sh run' "$@"; }
shop_build() {
	rm -rf shop; mkdir -p "shop/$1"; cp /bin/dash shop/sh; echo "$1" >shop/version
	echo 'while sleep 0.1; do /bin/pwd >/dev/null && cat version >/run/shop/new && mv /run/shop/new /run/shop/v; done' >shop/run
	printf '%s\n' 'name: shop' "version: $1" 'unit: shop.service' 'files: {/srv/shop: shop}' \
		'running-version: cat /run/shop/v' 'healthy: test -s /run/shop/v' >shop.yaml
	theseus package build shop.yaml --key release.key -o shop.zip >/dev/null 2>&1
}
shop_reads() { rm -f /run/shop/v; timeout 300 sh -c 'until test -s /run/shop/v; do sleep 0.1; done'; echo "$1 $(cat /run/shop/v)"; }
shop_adopt() { theseus service adopt shop.zip --trusted-key release.key.pub --yes; }
shop_ships() {
	await 'theseus service show shop -o json | grep -q "\"Healthy\": *true"'
	shop_build 1.0.1; theseus system upgrade shop.zip --probation 0s >/dev/null 2>&1; shop_reads upgraded; ls /srv/shop/
	theseus system upgrade rollback shop >/dev/null 2>&1; await 'status | grep -q "^status *rolled"'; shop_reads back
}
shop_runs() { shop_build 1.0.0; cp -r shop /srv/shop; systemctl start shop; shop_reads started; }
theseus service release shop >/dev/null 2>&1 || true
rm -rf /srv/shop /srv/.shop* /usr/lib/theseus-services/shop
await '! theseus service show shop'
`

func TestUnits_WorkingDirectory(t *testing.T) {
	t.Parallel()
	const adopts = `shop_runs; pid=$(systemctl show shop -p MainPID); shop_adopt; shop_reads adopted
		[ "$pid" = "$(systemctl show shop -p MainPID)" ] && echo 'same process'; shop_ships`
	ships := []string{"adopted 1.0.0 same process", "upgraded 1.0.1 1.0.1 run sh version", "back 1.0.0"}
	newUnitHost(t).runCases([]unitCase{
		{"plain", shop + "shop_unit; " + adopts, ships},
		{"sandbox", shop + "shop_unit ProtectSystem=strict PrivateTmp=yes; " + adopts, ships},
		{"a mount of its own", shop + "shop_unit ReadOnlyPaths=/srv; " + adopts, ships},
		{"a release", shop + `shop_unit ProtectSystem=yes; shop_runs; shop_adopt; systemctl restart shop; shop_reads restarted
			theseus service release shop || true; shop_reads still`, []string{"a sandboxed process works there", "still 1.0.0"}},
		{"it writes there", shop + `shop_unit User=root 'ExecStartPost=/bin/sh -c "sleep 1; echo 1.0.0 >version"'
			shop_runs; shop_adopt || true`, []string{"/srv/shop/version was written since", "!adopted shop"}},
		{"a new host", shop + `shop_unit; shop_build 1.0.0; shop_adopt; states shop; systemctl start shop; shop_reads started; shop_ships`,
			[]string{"nothing was started", "shop=inactive started 1.0.0", "upgraded 1.0.1", "back 1.0.0"}},
	})
}
