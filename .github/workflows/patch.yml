# Theseus installs the real updates of two distributions that the tests do not boot.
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
          - {name: Ubuntu, machine: DISPOSABLE=1}
          - {name: AlmaLinux, machine: IMAGE=almalinux/9-init}
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v5
        with: {persist-credentials: false}
      - uses: actions/setup-go@v6
        with: {go-version: "1.26"}
      - run: sudo env "PATH=$PATH" make patch-machine ${{ matrix.machine }}
