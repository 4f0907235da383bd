#!/usr/bin/env bash
# Runs the example against its own in-memory server. SQSD names an existing binary; by default the script builds one.
set -euo pipefail
cd "$(dirname "$0")/../.."
if [ -z "${SQSD:-}" ]; then
	go build -o bin/ ./cmd/sqsd
	SQSD=bin/sqsd
fi

exec 3< <(exec "$SQSD" --test --listen 127.0.0.1:0 --exit-with-parent --log-level error)
read -r -u 3 banner # ends with the server's URL
export AWS_ENDPOINT_URL_SQS=${banner##* } AWS_ACCESS_KEY_ID=x AWS_SECRET_ACCESS_KEY=x AWS_REGION=us-east-1
go run ./docs/example
