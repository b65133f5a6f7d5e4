package e2e

import "testing"

// The service's unit file is a link into its adopted files. A target wants it, since systemd forgets a stopped unit
// that nothing refers to.
func TestUnits_PackageChangesUnitFile(t *testing.T) {
	t.Parallel()
	newUnitHost(t).runCases([]unitCase{
		{"upgrade and revert", `cp /run/units/app.service plain
			printf '[Unit]\nWants=app.service\n' >/run/units/boot.target; systemctl start boot.target
			ship() { { cat plain; echo "Environment=UNIT=$1"; } >dist/app.service; stage "$2"; begin; outcome; }
			in_force() { echo "$1 $(grep -az ^UNIT= /proc/$(systemctl show app -p MainPID --value)/environ | tr -d '\0')"; }
			ship first :; ln -sf /opt/app/app.service /run/units; reset
			ship second :; in_force upgraded; reset
			ship third 'exit 3'; in_force reverted`,
			[]string{"upgraded UNIT=second", reverted, "reverted UNIT=second"}},
	})
}
