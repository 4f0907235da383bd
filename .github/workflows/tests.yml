name: tests

on:
  push:
    branches: [main]
  pull_request:
  merge_group:
  workflow_call:
    inputs:
      release-check:
        description: Run the checks before a release instead of those for a change
        type: boolean

permissions:
  contents: read

concurrency:
  group: tests-${{ github.event.pull_request.number || github.run_id }}
  cancel-in-progress: true

jobs:
  tests:
    runs-on: ubuntu-24.04
    timeout-minutes: ${{ inputs.release-check && 300 || 90 }}
    env:
      TEST_SUDO: "1" # the tests of full disks mount small file systems
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # the upgrade tests build earlier releases
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version-file: go.mod
      - uses: mamba-org/setup-micromamba@v3 # the checks install rclone, helm and actionlint with it
      - name: Install the packages that need root
        run: |
          sudo apt-get -qq update
          sudo apt-get -qq install -y --no-install-recommends haproxy php-symfony-event-dispatcher php-symfony-amazon-sqs-messenger \
            php-illuminate-queue php-illuminate-events
      - if: ${{ !inputs.release-check }}
        run: .ci/run
      - if: inputs.release-check
        run: make release-check

  # The README's commands, from a shallow clone whose path has a space. See docs/reference/platforms.md.
  native:
    strategy:
      fail-fast: false
      matrix:
        os: [ubuntu-24.04, macos-latest, windows-latest]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 60
    env:
      CGO_ENABLED: "0"
    defaults:
      run:
        shell: bash
        working-directory: with a space
    steps:
      - uses: actions/checkout@v5
        with:
          path: with a space
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version-file: with a space/go.mod
          cache-dependency-path: with a space/go.sum
      - if: runner.os == 'Windows'
        run: choco install make --no-progress
      - run: go run ./cmd/sqssim sweep --count 14 --profiles default,default,default,moves,corruption,placement,recovery --hashes hashes
      - uses: actions/upload-artifact@v6
        with:
          name: hashes-${{ matrix.os }}
          path: with a space/hashes
          overwrite: true
      - run: go run ./cmd/sqssim mutants --only 02-stale-handle-deletes
      - run: make test-platforms PLATFORMS=
      - run: make test

  trace-hashes:
    needs: native
    if: ${{ !cancelled() }}
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    steps:
      - uses: actions/download-artifact@v6
        with:
          pattern: hashes-*
      - run: diff --from-file hashes-{ubuntu-24.04,macos-latest,windows-latest}/hashes

  emulated:
    if: inputs.release-check
    runs-on: ubuntu-24.04
    timeout-minutes: 70
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version-file: go.mod
      - run: |
          sudo apt-get -qq update
          sudo apt-get -qq install -y --no-install-recommends qemu-user wine wine64
      - run: make test-platforms
