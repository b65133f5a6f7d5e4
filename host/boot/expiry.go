package boot

import (
	"fmt"
	"os"
	"path/filepath"

	"github.com/theseusd/theseus/internal/os/durable"
)

// expiryScript does the work of Unpin where Theseus is disabled or purged. Otherwise the host would never boot a later kernel.
// The package of each kernel runs it with its release.
const expiryScript = `#!/bin/sh -e
# Theseus has pinned an older kernel, because %[1]s failed its trial boot. This script removes the pin when
# a later kernel is installed on a host that Theseus no longer patches. Without arguments, it removes the pin at once.
if [ $# != 0 ]; then
	[ ! -e /etc/theseus/host.yaml ] || exit 0
	dpkg --compare-versions "$1" gt '%[1]s' || exit 0
fi
custom=` + customFile + `
[ ! -e $custom ] || sed -i --follow-symlinks '/# Theseus pins a kernel$/d' $custom
[ -s $custom ] || [ -L $custom ] || rm -f $custom
rm -rf ` + ownDir + ` ` + keptInitrd + ` /boot/efi` + envName + ` /efi` + envName + ` ` + expiryFile + `
`

// setExpiry makes sure that expiryFile exists only beside a pin that has to outlast Theseus.
func (l Loader) setExpiry() error {
	if !l.KeepsOutBadKernel() {
		return remove(expiryFile)
	}
	if err := os.MkdirAll(filepath.Dir(expiryFile), 0o755); err != nil {
		return err
	}
	return durable.WriteBytes(expiryFile, 0o755, fmt.Appendf(nil, expiryScript, l.grub.first.Release))
}
