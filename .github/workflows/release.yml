# Builds the packages of each system on that system, tests them there, and attaches them to a draft release.
name: release

on:
  push:
    tags: ['v*']
  workflow_dispatch:

permissions:
  contents: read

jobs:
  packages:
    strategy:
      fail-fast: false
      matrix:
        include:
          - { os: ubuntu-24.04, target: x86_64-unknown-linux-gnu }
          - { os: ubuntu-24.04-arm, target: aarch64-unknown-linux-gnu }
          - { os: windows-2022, target: x86_64-pc-windows-gnu }
          - { os: macos-15-intel, target: x86_64-apple-darwin }
          - { os: macos-15, target: aarch64-apple-darwin }
    runs-on: ${{ matrix.os }}
    defaults:
      run:
        shell: bash
    env:
      TARGET: ${{ matrix.target }}
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-python@v6
        with:
          python-version: '3.12'
      - run: rustup target add "$TARGET" && pip install wheel
      - if: runner.os == 'Linux'
        run: pip install cargo-zigbuild==0.24.1 ziglang==0.17.1
      - run: cargo xtask dist --target "$TARGET"
      - if: matrix.target == 'x86_64-unknown-linux-gnu'
        run: |
          sudo apt-get update
          sudo apt-get install -y llvm
          rustup target add wasm32-wasip1
          cargo xtask playground
      - name: Hold a conversation with the wheel's program
        run: pip install --no-index --find-links target/dist decury && cargo xtask converse decury
      - name: Use the wheel's Python package
        run: pip install --requirement python/requirements.txt && pytest python/tests --ignore python/tests/test_processes.py
      - if: runner.os == 'Linux'
        run: .ci/run
      # The tests with real programs need Linux.
      - if: runner.os != 'Linux'
        run: cargo test --release --locked --no-default-features --lib -p decury -p decury-tracker
      - uses: actions/upload-artifact@v7
        with:
          name: ${{ matrix.target }}
          path: target/dist/

  release:
    if: github.ref_type == 'tag'
    needs: packages
    runs-on: ubuntu-24.04
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v7
        with:
          merge-multiple: true
      - run: sha256sum decury* >SHA256SUMS && gh release create "$GITHUB_REF_NAME" --draft --verify-tag decury* SHA256SUMS
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
