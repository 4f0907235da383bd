# A GitHub Actions workflow that simulates new seeds for every commit, and more of them every night. Copy it to .github/workflows.
# A failing seed prints the commands that replay it. Run them on the same commit; for a pull request, that is its merge commit.
name: Simulation

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 2 * * *"

permissions:
  contents: read

env:
  CGO_ENABLED: "0"

jobs:
  sweep:
    runs-on: ubuntu-latest
    timeout-minutes: 270
    env:
      # sqssim hashes START to the first seed, so a rerun of the job starts with the same seeds.
      START: ${{ github.sha }}-${{ github.run_id }}
      DURATION: ${{ github.event_name == 'schedule' && '4h' || '10m' }}
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-go@v6
        with:
          go-version-file: go.mod
      - run: make sim-nightly NIGHTLY_START="$START" NIGHTLY_TIME="$DURATION"
      - uses: actions/upload-artifact@v6
        if: always()
        with:
          name: sweep-${{ github.run_attempt }}
          path: out/nightly.json

  mutants:
    if: github.event_name == 'schedule'
    runs-on: ubuntu-latest
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-go@v6
        with:
          go-version-file: go.mod
      - run: make mutants
