galaxy_info:
  author: theseusd
  description: Takes one host of a Theseus cluster out of service for a play
  license: Apache-2.0
  min_ansible_version: "2.14"
  platforms:
    - name: Debian
      versions: [bookworm]
dependencies: []
