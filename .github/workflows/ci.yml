name: CI

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 1 * * *"
  workflow_dispatch:
  # A release waits for this workflow.
  workflow_call:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  check:
    name: ${{ matrix.part }}
    strategy:
      fail-fast: false
      matrix:
        # A change runs all parts of both tiers side by side. The nightly run, and one that is started by hand, is `.ci/run all`.
        part: ${{ fromJSON(contains(fromJSON('["schedule", "workflow_dispatch"]'), github.event_name) && '["all"]' || '["lint", "first-tier", "commands", "language", "machine", "faults", "sim", "node", "services", "servers", "upgrades", "docs"]') }}
    runs-on: ubuntu-latest
    timeout-minutes: ${{ matrix.part == 'all' && 360 || 50 }}
    container:
      # The second tier installs Debian's packages, creates namespaces and traces processes.
      image: rust:1.100-bookworm
      options: --privileged --init
    steps:
      - uses: actions/checkout@v5
        with:
          # The tests of upgrades build earlier releases.
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: 26
      - name: Install the tools
        run: |
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
          apt-get update -q
          apt-get install -y -q --no-install-recommends iproute2 python3-venv
          rustup component add clippy rustfmt
      - run: .ci/run ${{ matrix.part }}

  # A new advisory must not block a change that has nothing to do with it, so only the nightly run looks for them.
  advisories:
    if: contains(fromJSON('["schedule", "workflow_dispatch"]'), github.event_name)
    runs-on: ubuntu-latest
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: EmbarkStudios/cargo-deny-action@v2
        with:
          rust-version: "1.100.1"
          command: check advisories
