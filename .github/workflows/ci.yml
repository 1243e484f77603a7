# Runs the stages of both tiers of .ci/run in parallel. See docs/internals/testing.md.
name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  stage:
    name: ${{ matrix.stage }}
    runs-on: ubuntu-latest
    timeout-minutes: 90
    strategy:
      fail-fast: false
      matrix:
        stage: [lint, tests, tooling, asan-sdk, stress, stops, seeds, clients, packaging, browser, cpprestsdk, toolchains, tsan, asan-rest, fuzz, unused-using]
    container:
      image: golang:1.27-bookworm # Debian 12 with Go and git; the steps install the rest
      # Tests need orphaned processes to be reaped. The sanitizers need ptrace and personality, and the random stops ptrace.
      options: --init --cap-add SYS_PTRACE --security-opt seccomp=unconfined
    env:
      CCACHE_MAXSIZE: 1G
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # scripts/lint reads the history
          persist-credentials: false
      - uses: actions/cache@v5
        with:
          path: |
            ~/.cache
            ~/.npm
            /go/pkg/mod
          key: ${{ matrix.stage }}-${{ github.sha }}
          restore-keys: ${{ matrix.stage }}-
      - uses: mamba-org/setup-micromamba@v3 # for the toolchain, and for programs that tests install
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
          generate-run-shell: false
      - run: docker/install-toolchain --python
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: .ci/run ${{ matrix.stage }}
      - uses: actions/upload-artifact@v7
        if: failure()
        with:
          name: logs-${{ matrix.stage }}
          path: |
            build/ci
            build/fuzz/**/crash-*
