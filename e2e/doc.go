// Package e2e holds the end-to-end tests, which upgrade real member processes under load and under
// faults. The harness is e2e/lab. The tests need root. TestMain creates the shared builds, signing
// key and packages.
//
// # Labs
//
//   - newHostLab boots three Debian hosts that can reboot, with sshd and logind. Its methods sudo and walk give commands in a login.
//   - newStockLab boots stock servers instead: the standard packages, cron, mail, needrestart, unattended-upgrades and two
//     agents, each in Debian's oldest build, so that real updates are pending. ubuntuDefaults gives one Ubuntu's defaults.
//   - newPatroniLab boots etcd, Patroni, pgbouncer, HAProxy and keepalived on three hosts, with Docker on stock ones.
//     withClients writes and reads through their floating address.
//   - newKernelLab adds a host with its own disk, GRUB and kernel, which qemu emulates. No other test may touch a boot
//     loader. These tests need an idle machine, because a starved emulator misses the limits of the host's checks.
//
// The hosts' files are installed once, in .build.
//
// # The repository
//
// The package also tests the repository itself: import directions (suite_imports_test.go), and the documentation's
// shell blocks (docs_pasted_test.go) and links (docs_links_test.go).
package e2e
