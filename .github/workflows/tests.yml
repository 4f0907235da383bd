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
    runs-on: ubuntu-latest
    timeout-minutes: ${{ inputs.release-check && 300 || 90 }}
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # the upgrade tests build earlier releases
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version-file: go.mod
      - uses: mamba-org/setup-micromamba@v2 # the checks install rclone, helm and actionlint with it
      - name: Install the packages that need root
        run: |
          sudo apt-get -qq update
          sudo apt-get -qq install -y --no-install-recommends haproxy php-symfony-event-dispatcher php-symfony-amazon-sqs-messenger
      - if: ${{ !inputs.release-check }}
        run: .ci/run
      - if: inputs.release-check
        run: make release-check
