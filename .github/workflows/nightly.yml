# The full gate, with one job for each step: see docs/contributing/gate.md.
name: Nightly

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  step:
    runs-on: ubuntu-24.04
    # The gate installs Debian's packages, and its tests create network namespaces.
    container:
      image: node:20-bookworm
      options: --privileged --init
    timeout-minutes: 90
    strategy:
      fail-fast: false
      matrix:
        step:
          - lint types unused
          - test
          - simulation
          - drivers
          - network
          - postgres
          - weather
          - runtimes
          - slow
          - long
          - package
          - compatibility
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@v3
      - run: git config --global --add safe.directory "$PWD"
      - run: .ci/run --full programs install ${{ matrix.step }}
