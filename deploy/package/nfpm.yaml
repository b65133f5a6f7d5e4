# The contents of `make deb` and `make rpm`. docs/install.md explains the layout, and why the
# daemon does not run from the packaged path.
name: theseus
# Debian has an unrelated theseus 3.3.0, which apt would take for an upgrade. File names have no epoch.
epoch: "1"
version: ${VERSION}
release: "1"
arch: ${ARCH}
platform: linux
section: admin
priority: optional
license: Apache-2.0
vendor: Theseus
maintainer: Theseus <theseusd@users.noreply.github.com>
description: |-
  rolling upgrades for clustered services
  The daemon theseusd upgrades etcd, Redis, PostgreSQL, nginx or your own
  service, and itself, from one signed package: one host at a time, leader
  last. It reverts a version that fails. It also patches and reboots the
  hosts. theseus is its command line.

contents:
  - {src: "${BIN}/theseus", dst: /usr/bin/theseus, expand: true, file_info: &program {mode: 0755}}
  # SELinux labels a file in /usr/lib as a library, which stays confined in systemd's own domain. It goes by the
  # label of a link's target, so the units and the operators' scripts can use the link.
  - {src: "${BIN}/theseusd", dst: /usr/libexec/theseus/theseusd, expand: true, file_info: *program}
  - {src: deploy/package/before-removal, dst: /usr/libexec/theseus/before-removal, file_info: *program}
  - {src: ../../libexec/theseus/theseusd, dst: /usr/lib/theseus/theseusd, type: symlink, file_info: {mode: 0777}}

  - {src: docs/config.yaml, dst: /etc/theseus/config.yaml, type: config|noreplace, file_info: &text {mode: 0644}}
  - {src: deploy/package/deb/preferences, dst: /etc/apt/preferences.d/theseus, type: config|noreplace, packager: deb, file_info: *text}
  - {src: docs/systemd/theseusd.service, dst: "${UNITS}/theseusd.service", expand: true, file_info: *text}
  - {src: deploy/package/seed.conf, dst: "${UNITS}/theseusd.service.d/seed.conf", expand: true, file_info: *text}
  - {src: deploy/package/theseus-service-helper.socket, dst: "${UNITS}/theseus-service-helper.socket", expand: true, file_info: *text}
  - {src: deploy/package/theseus-service-helper.service, dst: "${UNITS}/theseus-service-helper.service", expand: true, file_info: *text}
  - {src: deploy/package/sysusers.conf, dst: /usr/lib/sysusers.d/theseus.conf, file_info: *text}
  - {src: deploy/package/tmpfiles.conf, dst: /usr/lib/tmpfiles.d/theseus.conf, file_info: *text}
  - {src: deploy/package/firewalld.xml, dst: /usr/lib/firewalld/services/theseus.xml, file_info: *text}

  - {src: "${BIN}/packaged/man/*.1.gz", dst: /usr/share/man/man1/, expand: true, file_info: *text}
  - {src: "${BIN}/packaged/man/theseusd.8.gz", dst: /usr/share/man/man8/theseusd.8.gz, expand: true, file_info: *text}
  - {src: "${BIN}/packaged/bash", dst: /usr/share/bash-completion/completions/theseus, expand: true, file_info: *text}
  - {src: "${BIN}/packaged/fish", dst: /usr/share/fish/vendor_completions.d/theseus.fish, expand: true, file_info: *text}
  - {src: "${BIN}/packaged/zsh", dst: /usr/share/zsh/vendor-completions/_theseus, expand: true, packager: deb, file_info: *text}
  - {src: "${BIN}/packaged/zsh", dst: /usr/share/zsh/site-functions/_theseus, expand: true, packager: rpm, file_info: *text}

  - {src: docs/*.md, dst: /usr/share/doc/theseus/docs/, file_info: *text}
  - {src: docs/dev/*.md, dst: /usr/share/doc/theseus/docs/dev/, file_info: *text}
  - {src: docs/explanation/*.md, dst: /usr/share/doc/theseus/docs/explanation/, file_info: *text}
  - {src: docs/reference/*.md, dst: /usr/share/doc/theseus/docs/reference/, file_info: *text}
  - {src: docs/tutorials/*.md, dst: /usr/share/doc/theseus/docs/tutorials/, file_info: *text}
  - {src: deploy/grafana/*, dst: /usr/share/doc/theseus/deploy/grafana/, file_info: *text}
  - {src: deploy/prometheus/*, dst: /usr/share/doc/theseus/deploy/prometheus/, file_info: *text}
  - {src: "${BIN}/packaged/changelog.gz", dst: /usr/share/doc/theseus/changelog.gz, expand: true, file_info: *text}
  - {src: "${BIN}/packaged/changelog.Debian.gz", dst: /usr/share/doc/theseus/changelog.Debian.gz, expand: true, packager: deb, file_info: *text}
  - {src: deploy/package/deb/copyright, dst: /usr/share/doc/theseus/copyright, packager: deb, file_info: *text}
  - {src: deploy/package/deb/lintian-overrides, dst: /usr/share/lintian/overrides/theseus, packager: deb, file_info: *text}
  - {src: LICENSE, dst: /usr/share/licenses/theseus/LICENSE, packager: rpm, file_info: *text}

  # rpm removes an empty directory only if the package owns it.
  - {dst: /etc/theseus, type: dir, packager: rpm}
  - {dst: /usr/lib/firewalld, type: dir, packager: rpm}
  - {dst: /usr/lib/firewalld/services, type: dir, packager: rpm}
  - {dst: /usr/lib/theseus, type: dir, packager: rpm}
  - {dst: /usr/libexec/theseus, type: dir, packager: rpm}
  - {dst: /usr/lib/systemd/system/theseusd.service.d, type: dir, packager: rpm}
  - {dst: /usr/share/doc/theseus, type: dir, packager: rpm}
  - {dst: /usr/share/doc/theseus/docs, type: dir, packager: rpm}
  - {dst: /usr/share/doc/theseus/docs/dev, type: dir, packager: rpm}
  - {dst: /usr/share/doc/theseus/docs/explanation, type: dir, packager: rpm}
  - {dst: /usr/share/doc/theseus/docs/reference, type: dir, packager: rpm}
  - {dst: /usr/share/doc/theseus/docs/tutorials, type: dir, packager: rpm}
  - {dst: /usr/share/doc/theseus/deploy, type: dir, packager: rpm}
  - {dst: /usr/share/doc/theseus/deploy/grafana, type: dir, packager: rpm}
  - {dst: /usr/share/doc/theseus/deploy/prometheus, type: dir, packager: rpm}
  - {dst: /usr/share/licenses/theseus, type: dir, packager: rpm}

overrides:
  deb:
    depends: [systemd]
    scripts:
      postinstall: deploy/package/deb/postinst
      preremove: deploy/package/deb/prerm
      postremove: deploy/package/deb/postrm
  rpm:
    depends: [systemd, util-linux]
    scripts:
      postinstall: deploy/package/rpm/post
      preremove: deploy/package/rpm/preun
      postremove: deploy/package/rpm/postun

# Every dpkg and rpm in use reads xz. Debian 11's dpkg does not read zstd.
deb:
  compression: xz

rpm:
  compression: xz
  summary: Rolling upgrades for clustered services
  buildhost: localhost
