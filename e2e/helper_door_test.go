package e2e

import (
	"github.com/theseusd/theseus/e2e/lab"
)

// door stands for sshd or a tunnel: a service that listens, and that Theseus does not manage.
const doorScript = `#!/usr/bin/perl
use Door;
use IO::Socket::INET;
my $socket = IO::Socket::INET->new(LocalPort => %d, Listen => 1, ReuseAddr => 1) or die;
sleep;
`

func doorDeb(version, script string) lab.Deb {
	return lab.Deb{Name: "door", Version: version, Depends: "libdoor", Files: map[string]string{
		"/usr/bin/door":                        script,
		"/usr/lib/systemd/system/door.service": "[Service]\nExecStart=/bin/door\n[Install]\nWantedBy=multi-user.target\n",
		"/DEBIAN/postinst":                     "#!/bin/sh\nunit=door; systemctl enable $unit; systemctl restart $unit\n",
	}}
}

func doorModule(version string) lab.Deb {
	return lab.Deb{Name: "libdoor", Version: version, Files: map[string]string{"/usr/share/perl5/Door.pm": "1;\n"}}
}
