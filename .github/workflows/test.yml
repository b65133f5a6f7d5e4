name: test

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

jobs:
  test:
    strategy:
      fail-fast: false
      matrix:
        include:
          - {debian: bookworm, target: test-all}
          - {debian: trixie, target: test}
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    # The tests need Debian's apt. Their hosts need namespaces, and a /tmp that is not an overlay itself.
    container:
      image: golang:1.26-${{ matrix.debian }}
      options: --privileged --init
      volumes: [/tmp]
      env: {GIT_CONFIG_COUNT: "1", GIT_CONFIG_KEY_0: safe.directory, GIT_CONFIG_VALUE_0: "*"}
    steps:
      - uses: actions/checkout@v5
        with: {fetch-depth: 0, persist-credentials: false} # the tests build the earlier releases
      - run: make ${{ matrix.target }}
