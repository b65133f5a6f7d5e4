galaxy_info:
  author: theseusd
  description: A member of a Theseus cluster
  license: Apache-2.0
  min_ansible_version: "2.14"
  platforms:
    - name: Debian
      versions: [bookworm]
    - name: EL
      versions: ["9"]
dependencies: []
