# Sweeps new seeds, commits their failures to sim/findings.json, and runs the checks before a release. See docs/internals/ci.md.
name: nightly

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

env:
  CGO_ENABLED: "0"

jobs:
  sweep:
    runs-on: ubuntu-24.04
    timeout-minutes: 300
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version-file: go.mod
      - run: .github/sweep.sh out/nightly make sim-nightly
        timeout-minutes: 285 # leaves time for the upload
        env:
          NIGHTLY_START: ${{ github.sha }}-${{ github.run_id }} # a rerun of the job has the same seeds
          NIGHTLY_TIME: 4h
      - uses: actions/upload-artifact@v6
        if: always()
        with:
          name: nightly
          path: out
          overwrite: true

  record:
    needs: sweep
    if: failure()
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@v5
        with:
          ref: ${{ github.ref }} # the branch's current head: findings may have been triaged during the sweep
      - uses: actions/setup-go@v6
        with:
          go-version-file: go.mod
      - uses: actions/download-artifact@v6
        with:
          name: nightly
          path: out
      - name: Commit the new findings
        run: |
          go run ./cmd/sqssim findings --add out/nightly.json | sed 's/^/    /' >>"$GITHUB_STEP_SUMMARY"
          if git diff --quiet; then exit; fi
          git config user.name 'github-actions[bot]'
          git config user.email '41898282+github-actions[bot]@users.noreply.github.com'
          git commit --message 'Record the findings of the nightly sweep' sim/findings.json
          git pull --quiet --rebase
          git push
        shell: bash # sets pipefail

  release-check:
    uses: ./.github/workflows/tests.yml
    with:
      release-check: true
