#!/usr/bin/env bash
# Runs a sweep in GitHub Actions, and shows its report as the job summary. Usage: sweep.sh REPORT-DIRECTORY COMMAND...
set -uo pipefail
report=$1/summary.md
shift

# A failure can quote any text, which the runner must not read as a workflow command.
token=$(openssl rand -hex 16) || exit
echo "::stop-commands::$token"
"$@" 2>&1
status=$?
printf '\n::%s::\n' "$token"

if [ -f "$report" ]; then cat "$report" >>"$GITHUB_STEP_SUMMARY"; fi
exit "$status"
