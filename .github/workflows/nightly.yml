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
      image: node:26-bookworm
      options: --privileged --init
    timeout-minutes: 180
    strategy:
      fail-fast: false
      matrix:
        step: [check test cost simulation, integration, release, variants]
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@v3
      - run: git config --global --add safe.directory "$PWD"
      - run: .ci/run --full install ${{ matrix.step }}
