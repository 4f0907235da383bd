# Fails if a change breaks seeds that its base passes. See docs/internals/ci.md.
name: gate

on:
  push:
    branches: [main]
  pull_request:
  merge_group:

permissions:
  contents: read

concurrency:
  group: gate-${{ github.event.pull_request.number || github.run_id }}
  cancel-in-progress: true

env:
  CGO_ENABLED: "0"

jobs:
  gate:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version-file: go.mod
      - run: .github/sweep.sh out/gate make gate
        env:
          # A pull request is checked out as a merge, whose first parent is the base; the event's base.sha can be older.
          # The clone has no previous head after the first push or a forced one.
          GATE_BASE: >-
            ${{ github.event.merge_group.base_sha ||
            github.event_name == 'push' && !github.event.created && !github.event.forced && github.event.before || 'HEAD^1' }}
      - uses: actions/upload-artifact@v6
        if: always()
        with:
          name: gate-${{ github.run_attempt }}
          path: out
