# This workflow has no signing key. A maintainer signs the draft: see docs/dev/releases.md.
name: release

on:
  push:
    tags: ["v[0-9]*"]

permissions:
  contents: write

jobs:
  draft:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v5
        with: {fetch-depth: 0, persist-credentials: false}
      - uses: actions/setup-go@v6
        with: {go-version: "1.26", check-latest: true, cache: false}
      - run: make vulncheck
      - run: make draft-release VERSION="${GITHUB_REF_NAME#v}"
        env:
          GH_TOKEN: ${{ github.token }}
