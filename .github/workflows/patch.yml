# On the systems that the tests do not boot, Theseus installs the real updates, and takes a failing package back.
# The programs are also checked for flaws that have become known since the last week.
name: patch

on:
  schedule:
    - cron: "17 4 * * 1"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  patch:
    name: ${{ matrix.name }}
    strategy:
      fail-fast: false
      matrix:
        include:
          - {name: Ubuntu 24.04, runner: ubuntu-24.04, machine: DISPOSABLE=1}
          - {name: Ubuntu 26.04, runner: ubuntu-26.04, machine: DISPOSABLE=1}
          - {name: AlmaLinux 8, runner: ubuntu-24.04, machine: IMAGE=almalinux/8-init}
          - {name: AlmaLinux 9, runner: ubuntu-24.04, machine: IMAGE=almalinux/9-init}
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v5
        with: {persist-credentials: false}
      - uses: actions/setup-go@v6
        with: {go-version: "1.26"}
      - run: sudo env "PATH=$PATH" make patch-machine ${{ matrix.machine }}

  vulncheck:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
        with: {persist-credentials: false}
      - uses: actions/setup-go@v6
        with: {go-version: "1.26", check-latest: true}
      - run: make vulncheck
