module sqsd

go 1.26.0

// What sqsd asks for itself, and why this module. A new one needs a reason that can stand here.
require (
	github.com/HdrHistogram/hdrhistogram-go v1.4.0 // the load generator: latencies up to the last percentile in little memory
	github.com/anishathalye/porcupine v1.3.1 // the simulator: it finds out whether a history is linearizable
	github.com/aws/aws-sdk-go-v2 v1.49.1 // "sqsd queue" calls servers as every other client does, and tests do
	github.com/aws/aws-sdk-go-v2/config v1.33.30 // finds the server and its keys as the AWS CLI does
	github.com/aws/aws-sdk-go-v2/feature/ec2/imds v1.20.13 // tells the module above not to look for keys in the network
	github.com/aws/aws-sdk-go-v2/service/sqs v1.52.11 // the SQS client
	github.com/aws/smithy-go v1.29.0 // the errors of that client
	github.com/cespare/xxhash/v2 v2.3.0 // the simulator: fingerprints of runs, the same on every machine
	github.com/cockroachdb/datadriven v1.0.3 // tests: scripts in files, which can be written anew
	github.com/cockroachdb/pebble/v2 v2.1.7 // the stores: made for a replicated log, with snapshots and range deletes, and needs no C as RocksDB does
	github.com/go-json-experiment/json v1.27.2 // JSON as SQS reads it: names in their exact case, none twice, and only text; encoding/json is laxer
	github.com/hanwen/go-fuse/v2 v2.12.1 // tests: disks of real processes that are slow, full, or lose what was not synced
	github.com/klauspost/compress v1.20.1 // gzip for backups, faster than the standard one; Pebble needs it anyway
	github.com/peterbourgon/ff/v3 v3.4.0 // the load generator: flags that are variables of the environment as well
	github.com/prometheus/client_golang v1.25.0 // metrics, in the format that all collectors read
	github.com/prometheus/client_model v0.6.3 // "sqsd doctor" reads a histogram of the module above
	github.com/spf13/cobra v1.10.2 // commands with help and completion for four shells
	github.com/spf13/pflag v1.0.9 // the flags of cobra
	github.com/tidwall/btree v1.8.2 // ordered maps of queues, messages and keys; the standard library has none
	go.etcd.io/raft/v3 v3.7.0 // raft that leaves clock, disk and network to its caller, so that it can be simulated; hashicorp/raft has its own
	go.yaml.in/yaml/v3 v3.0.5 // files of queues: it knows the line of each value, and the tags of CloudFormation
	golang.org/x/net v0.61.0 // tests: reads HTML, and talks to a browser
	golang.org/x/sync v0.24.0 // "sqsd queue list" asks for many queues at a time, and ends at the first error
	golang.org/x/sys v0.49.0 // Windows error codes, and terminal detection
	golang.org/x/text v0.43.0 // files that Windows saves in UTF-16
	google.golang.org/protobuf v1.36.12 // raft's messages are in it
	pgregory.net/rapid v1.3.0 // tests: random cases that get smaller when they fail; testing/quick leaves them as they are
)

require (
	github.com/BurntSushi/toml v1.4.1-0.20240526193622-a339e1f7089c // indirect
	github.com/DataDog/zstd v1.5.7 // indirect
	github.com/RaduBerinde/axisds v0.1.0 // indirect
	github.com/RaduBerinde/btreemap v0.0.0-20250419174037-3d62b7205d54 // indirect
	github.com/aws/aws-sdk-go-v2/credentials v1.21.11 // indirect
	github.com/aws/aws-sdk-go-v2/internal/configsources v1.5.16 // indirect
	github.com/aws/aws-sdk-go-v2/internal/endpoints/v2 v2.8.16 // indirect
	github.com/aws/aws-sdk-go-v2/internal/v4a v1.5.16 // indirect
	github.com/aws/aws-sdk-go-v2/service/internal/accept-encoding v1.13.28 // indirect
	github.com/aws/aws-sdk-go-v2/service/internal/presigned-url v1.14.16 // indirect
	github.com/aws/aws-sdk-go-v2/service/signin v1.15.0 // indirect
	github.com/aws/aws-sdk-go-v2/service/sso v1.40.0 // indirect
	github.com/aws/aws-sdk-go-v2/service/ssooidc v1.45.0 // indirect
	github.com/aws/aws-sdk-go-v2/service/sts v1.56.1 // indirect
	github.com/beorn7/perks v1.0.1 // indirect
	github.com/cockroachdb/crlib v0.0.0-20241112164430-1264a2edc35b // indirect
	github.com/cockroachdb/errors v1.11.3 // indirect
	github.com/cockroachdb/logtags v0.0.0-20230118201751-21c54148d20b // indirect
	github.com/cockroachdb/redact v1.1.5 // indirect
	github.com/cockroachdb/swiss v0.0.0-20260820225851-333444432258 // indirect
	github.com/cockroachdb/tokenbucket v0.0.0-20230807174530-cc333fc44b06 // indirect
	github.com/getsentry/sentry-go v0.27.0 // indirect
	github.com/gogo/protobuf v1.3.2 // indirect
	github.com/golang/snappy v0.0.5-0.20231225225746-43d5d4cd4e0e // indirect
	github.com/inconshreveable/mousetrap v1.1.0 // indirect
	github.com/kr/pretty v0.3.1 // indirect
	github.com/kr/text v0.2.0 // indirect
	github.com/minio/minlz v1.0.1-0.20250507153514-87eb42fe8882 // indirect
	github.com/munnerz/goautoneg v0.0.0-20191010083416-a7dc8b61c822 // indirect
	github.com/pkg/errors v0.9.1 // indirect
	github.com/pmezard/go-difflib v1.0.0 // indirect
	github.com/prometheus/common v0.72.0 // indirect
	github.com/prometheus/procfs v0.22.0 // indirect
	github.com/rogpeppe/go-internal v1.14.1 // indirect
	golang.org/x/exp v0.0.0-20231110203233-9a3e6036ecaa // indirect
	golang.org/x/exp/typeparams v0.0.0-20231108232855-2478ac86f678 // indirect
	golang.org/x/mod v0.42.0 // indirect
	golang.org/x/tools v0.52.0 // indirect
	honnef.co/go/tools v0.8.2 // indirect
)

tool honnef.co/go/tools/cmd/staticcheck
