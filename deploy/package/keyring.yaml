# The package that connects a host to the apt repository. apt-repository builds it. Every release has a new version of it,
# so a host gets a renewed key with its ordinary updates.
name: theseus-archive-keyring
version: ${VERSION}
release: "1"
arch: all
platform: linux
section: misc
priority: optional
license: Apache-2.0
vendor: Theseus
maintainer: Theseus <theseusd@users.noreply.github.com>
description: |-
  key and source of the apt repository of Theseus
  This package also keeps apt from installing Debian's unrelated package
  named theseus.

contents:
  - {src: "${FILES}/keyring.gpg", dst: /usr/share/keyrings/theseus-archive-keyring.gpg, expand: true, file_info: &text {mode: 0644}}
  - {src: "${FILES}/theseus.sources", dst: /etc/apt/sources.list.d/theseus.sources, type: config|noreplace, expand: true, file_info: *text}
  # The epoch is not enough for the first installation: APT::Default-Release would prefer Debian's package.
  - {src: deploy/package/deb/preferences, dst: /etc/apt/preferences.d/theseus-archive-keyring, type: config|noreplace, file_info: *text}
  - {src: deploy/package/deb/copyright, dst: /usr/share/doc/theseus-archive-keyring/copyright, file_info: *text}
