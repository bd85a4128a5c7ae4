# Checks each push and pull request: everything on Linux, and the portable tests on the other systems.
name: checks

on:
  push:
    branches: ['**']
  pull_request:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  linux:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v6
      # Ubuntu restricts user namespaces, and the tests with several hosts would be skipped.
      - run: sudo sysctl -w kernel.apparmor_restrict_unprivileged_userns=0
      # It brings the versions of Python, and two linters.
      - uses: mamba-org/setup-micromamba@v2
      - run: .ci/run

  quick:
    strategy:
      fail-fast: false
      matrix:
        os: [macos-15, windows-2022]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 60
    steps:
      # Tests compare their output with files of the repository, line ends included.
      - run: git config --global core.autocrlf false
      - uses: actions/checkout@v6
      - run: cargo test --locked --no-fail-fast
      - run: cargo test --workspace --locked --no-fail-fast --lib --test scenarios --test tidy
