# Every part of `make thorough`, each on a machine of its own.
name: nightly

on:
  schedule:
    - cron: "43 1 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  thorough:
    strategy:
      fail-fast: false
      matrix:
        part: [
          1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16, 17, 18, 19, 20,
          21, 22, 23, 24, 25, 26, 27, 28, 29, 30, 31, 32, 33, 34, 35, 36, 37, 38, 39, 40, 41, 42, 43]
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    # As in the workflow test.
    container:
      image: golang:1.26-bookworm
      options: --privileged --init
      volumes: [/tmp]
      env: {GIT_CONFIG_COUNT: "1", GIT_CONFIG_KEY_0: safe.directory, GIT_CONFIG_VALUE_0: "*"}
    steps:
      - uses: actions/checkout@v5
        with: {fetch-depth: 0, persist-credentials: false}
      - run: apt-get update -qq && apt-get install -y -qq bzip2 # for micromamba's archive
      - uses: mamba-org/setup-micromamba@v2
        with: {micromamba-binary-path: /usr/local/bin/micromamba, init-shell: none}
      - run: make thorough PART=${{ matrix.part }}
