galaxy_info:
  author: theseusd
  description: Upgrades the hosts of a Theseus cluster from Debian 12 to 13
  license: Apache-2.0
  min_ansible_version: "2.14"
  platforms:
    - name: Debian
      versions: [bookworm]
dependencies: []
