# Entry points for developers and CI. Only Go is required, except where a target says otherwise.

TEST_FLAGS    ?=
SIM_SEEDS     ?= 1000
SIM_FLAGS     ?=
COVER_SEEDS   ?= 800
COVER_LEAST   ?= 80
NIGHTLY_TIME  ?= 8h
NIGHTLY_START ?= $(shell git rev-parse HEAD)-$(shell date -u +%F)
NIGHTLY_KINDS ?= 6
NIGHTLY_FLAGS ?=
GATE_BASE     ?= $(shell git merge-base HEAD origin/main || echo origin/main)
GATE_START    ?= $(shell git rev-parse HEAD)
GATE_FLAGS    ?=
CHAOS_SEEDS   ?= 1000
FUZZ_TIME     ?= 10s
BENCH         ?=
VOLUMES       ?=
OVERLOAD      ?=
BACKLOG       ?=
SOAK          ?=
MUTANT_SEEDS  ?= 2000
RULER_PAIRS   ?= 100000
RULER_SEED    ?= 1
JEPSEN_TIME   ?= 60m
JEPSEN_SEED   ?= 0
JEPSEN_BUG    ?=
PLATFORMS     ?= linux/arm64,windows/amd64
RELEASE_FLAGS ?=

EMULATOR         = github.com/aws/aws-lambda-runtime-interface-emulator
EMULATOR_VERSION = v0.0.0-20261030222936-bef5c4ba774d

# Every package is in one of three groups. Compiling and linking dominate the fast suite, so it omits the tools' test binaries.
PROCESS_PACKAGES = sqsd/cmd/sqsd/e2e sqsd/jepsen
TOOLS            = jepsen/ cmd/internal/licenses cmd/internal/lint cmd/internal/longtests cmd/internal/release cmd/internal/sidebyside \
	cmd/internal/image cmd/sqsbench cmd/sqssim cmd/sqsd/compatibility sim/calls sim/explain sim/mutants sim/shrink
TOOL_PACKAGES    = $(filter $(TOOLS:%=sqsd/%%),$(shell go list -e ./...))
FAST_PACKAGES    = $(filter-out $(TOOLS:%=sqsd/%%) $(PROCESS_PACKAGES),$(shell go list -e ./...))

# The packages with wall-clock limits, which only "make outage" enforces.
TIMED_PACKAGES = $(shell grep -rlF --include='*_test.go' harness.TooSlow . | sed -E 's,/(testdata/.*|[^/]*)$$,,' | sort -u)

# The server's packages whose code or tests use locks, atomics, tasks or an HTTP server.
CONCURRENT_PACKAGES = $(shell go list -f '{{.ImportPath}} {{.Imports}} {{.TestImports}} {{.XTestImports}}' \
	./wire/... ./node/... ./cmd/sqsd/internal/... ./cmd/sqsd/sqsdtest | grep -E '[[ ](sync|sqsd/node/task|net/http/httptest)' | cut -d ' ' -f 1)

# Property tests repeat exactly. RAPID_SEED=0 draws new cases.
export RAPID_SEED ?= 1

.PHONY: run help help-all
.PHONY: test test-long test-all test-helm race vulncheck lint interop watermill packages terraform chaos outage overload spread disaster tour
.PHONY: sim sim-nightly sim-cover browser mutants old-rules bench fuzz jepsen-long ruler worker worker-outage file-matrix backlog soak test-systemd
.PHONY: test-platforms due gate test-processes release-check lint-windows release test-release bench-programs bench-volumes test-kube-token

run: ## start a single-node server
	go run ./cmd/sqsd

# describe prints the targets that match a regular expression.
describe = awk -F ':.*\#\# ' '/^($(1)):.*\#\# / { printf "%-16s %s\n", $$1, $$2 }' Makefile

help: ## list the targets that a first change needs
	@$(call describe,run|test|lint|gate|help-all)
	@printf '\nBefore you submit a change, run .ci/run.\n'

help-all: ## list all targets
	@$(call describe,[a-z-]+)

# Most of these targets' time goes to the compiler and the linters, which are a quarter faster with less garbage collection.
test test-long lint lint-windows: export GOGC ?= 400

# It sets no build flags, so that it reuses what "go run ./cmd/sqsd" has compiled. "make lint" runs vet.
test: ## the fast suite: the server, the model and the simulator, with -short
	@go test -short -vet=off $(TEST_FLAGS) $(FAST_PACKAGES)

test-long: ## the tests that the fast suite skips or reduces, and those of the tools; needs git
	@long=$$(go run ./cmd/internal/longtests $(FAST_PACKAGES)) && go test -vet=off -timeout 45m $(TEST_FLAGS) $$long
	@go test -vet=off -timeout 45m $(TEST_FLAGS) $(TOOL_PACKAGES)

test-processes: ## real servers and clusters, side by side, with upgrades from the previous release; needs git
	for package in $(PROCESS_PACKAGES); do \
		go test -vet=off -timeout 45m -exec 'go run sqsd/cmd/internal/sidebyside' $(TEST_FLAGS) $$package || exit 1; \
	done

.PHONY: test-upgrades
test-upgrades: ## the process tests that build old releases, or a future one; needs git
	go test -vet=off -timeout 45m -exec 'go run sqsd/cmd/internal/sidebyside' -run 'OldRelease|NextVersion' $(TEST_FLAGS) \
		./cmd/sqsd/e2e -other-releases

test-platforms: ## trace hashes, a server's first steps and a mixed cluster, on this machine and on PLATFORMS; needs qemu-user, Wine and GNU ld
	go test -count=1 -vet=off -v -timeout 60m ./jepsen/internal/platforms -platforms 'native,$(PLATFORMS)' $(TEST_FLAGS)

test-all: test test-long test-processes test-upgrades ## these four suites, and the other Go modules
	go test -C cmd/sqsbench/natsload -vet=off .

release-check: ## everything that a release must pass: .ci/run, and the checks that rarely change their verdict
	.ci/run --release

release: ## build every file of a release in out/release; RELEASE_FLAGS=linux/amd64 selects a platform; needs Python, npm, zip and GNU tar
	docs/deploy/package.sh $(RELEASE_FLAGS)

test-release: release ## push the release to a registry on loopback, run its packages, and rebuild it; needs what docs/deploy/verify.sh lists
	docs/deploy/verify.sh

# Two packages skip some of their most concurrent tests under -short, so they also run in full.
race: ## the race detector on concurrent packages, and on a cluster under load; needs a C compiler
	CGO_ENABLED=1 go test -race -count=1 -vet=off -timeout 20m -short $(CONCURRENT_PACKAGES)
	CGO_ENABLED=1 go test -race -count=1 -vet=off -timeout 40m -skip Situations ./node/disk/pebbledisk ./cmd/sqsd/internal/worker
	CGO_ENABLED=1 go test -race -count=1 -vet=off -timeout 20m -run DataRace ./cmd/sqsd/e2e

vulncheck: ## known vulnerabilities in Go and the dependencies; needs access to the Go vulnerability database
	go run golang.org/x/vuln/cmd/govulncheck@v1.11.0 ./...

lint: ## gofmt, vet and staticcheck
	@out=$$(gofmt -l .); if [ -n "$$out" ]; then echo "gofmt would change:"; echo "$$out"; exit 1; fi
	go vet -tags interop ./...
	go vet -C cmd/sqsbench/natsload .
	go tool staticcheck ./...

lint-windows: ## build and vet for Windows
	GOOS=windows go build -o /dev/null ./cmd/sqsd
	GOOS=windows go vet ./...

interop: ## AWS SDKs, the AWS CLI and libraries against a real server; installs packages for the languages that it finds
	go test -tags interop -count=1 -v -parallel 3 -timeout 15m ./cmd/sqsd/interop/...

watermill: ## Watermill's Pub/Sub test suite on topics
	go vet -C cmd/sqsd/interop/watermill .
	go test -tags interop -count=1 -v -run TestWatermillSuite ./cmd/sqsd/interop -watermill

ruler: ## compare filter policies with AWS's event-ruler on RULER_PAIRS generated pairs of policy and message; needs Java and Maven
	go test -tags interop -count=1 -v ./cmd/sqsd/interop/ruler -pairs $(RULER_PAIRS) -seed $(RULER_SEED)

packages: ## lint, build, install and test the Python wheel and the npm package; needs git, Python and npm
	cmd/sqsd/packages/check.sh

terraform: ## Terraform's AWS provider against a real server, in about 20 minutes; needs curl and terraform, or TERRAFORM=tofu
	go build -o bin/ ./cmd/sqsd
	SQSD=bin/sqsd cmd/sqsd/interop/terraform/run.sh

chaos: ## correct workers must survive fault injection with CHAOS_SEEDS seeds
	CHAOS_SEEDS=$(CHAOS_SEEDS) go test -count=1 -run SurvivesChaos ./cmd/sqsd/sqsdtest

outage: ## SDKs with default settings while nodes join, leave, hang and crash, and the tests' time limits; needs an idle machine
	TEST_TIME_LIMITS=1 go test -p 1 -count=1 -timeout 30m -skip Upgrade $(TIMED_PACKAGES)
	go test -tags interop -count=1 -v -run 'TestSDKs|StallingNode' -timeout 10m ./cmd/sqsd/e2e
	TEST_TIME_LIMITS=1 go test -tags interop -count=1 -v -run TestDeliveryLimits ./cmd/sqsd/interop
	go test -count=1 -v -run 'TestLeaderKill|TestFIFO' ./jepsen -max-outage 3s

overload: ## three nodes under 100 times the clients that saturate them; OVERLOAD=-h lists the options; needs an idle Linux machine
	go run ./jepsen/overload $(OVERLOAD)

due: ## a neighbor's latency while 1,000,000 delays or 500,000 visibility timeouts end at once; needs an idle machine
	go test -run '^$$' -bench DueAtOnce -benchtime 1x ./cmd/sqsd/e2e

.PHONY: long-delays
long-delays: ## 1,000,000 delays of up to 30 days through a restart, a split and a restore, and the rate of other traffic beside them
	go test -v -run LongDelaysSurvive ./node/backup/repository -scheduled 1000000
	go test -run '^$$' -bench BesideLongDelays -benchtime 1x ./cmd/sqsd/e2e

backlog: ## maintenance behind 1 GB and 10 GB of messages; BACKLOG=-h lists the options; needs an idle Linux machine with 40 GB of free disk
	go run ./jepsen/backlog $(BACKLOG)

soak: ## an hour of mixed load with restarts: resource use must reach a plateau; SOAK=-h lists the options; needs Linux
	go run ./jepsen/soak $(SOAK)

spread: ## six nodes rebalance 64 shards while nodes lose their data, fail and are emptied; needs an idle machine
	go test -tags interop -count=1 -v -run 'TestSixNodes|TestShardMovesCauseNoClientErrors' -timeout 20m ./cmd/sqsd/e2e

.PHONY: sites
sites: ## two near sites and a far one: each is cut off in turn, an upgrade, and the latency and traffic of each call; needs an idle machine
	TEST_TIME_LIMITS=1 go test -tags interop -count=1 -v -run 'TestSites|LeaderZones' -timeout 20m ./cmd/sqsd/e2e

disaster: ## six nodes behind HAProxy lose two or three permanently, and the runbook restores the cluster; needs an idle machine
	go test -tags interop -count=1 -v -run TestDisaster -timeout 20m ./cmd/sqsd/e2e

file-matrix: ## damage each file of one real node in five ways: with its peers up, with one down, and as a single-node server
	go test -count=1 -vet=off -v -run TestFileMatrix -parallel 8 -timeout 30m ./cmd/sqsd/e2e -file-matrix

test-systemd: ## docs/operate/systemd.md under load on real systemd, from the latest release to this tree; needs root (see jepsen/lab/README.md)
	jepsen/lab/test-systemd.sh

worker: ## sqsd worker against AWS's Lambda emulator, with 20,000 messages under crashes, beside a plain consumer, and with bad messages; needs Linux
	GOBIN="$(CURDIR)/bin" go install $(EMULATOR)/cmd/aws-lambda-rie@$(EMULATOR_VERSION)
	go test -count=1 -v -timeout 20m -run TestWorker -bench Worker -benchtime 7x ./cmd/sqsd/e2e \
		-emulator "$(CURDIR)/bin/aws-lambda-rie" -worker-messages 20000

worker-outage: ## sqsd worker with 10,000 messages and a target that is wrong for ten minutes, in four ways at once
	go test -count=1 -v -timeout 20m -parallel 4 -run TestWorkerOutlastsOutage ./cmd/sqsd/e2e -worker-outage 10m

# The repository's own checks skip hidden directories.
SITE_PYTHON = out/.site/bin/python

.PHONY: site test-site
site: ## build the manual's site in out/site; needs git, Python and npm
	python3 -m venv out/.site
	$(SITE_PYTHON) -m pip install --quiet --no-deps -r docs/site/requirements.txt
	$(SITE_PYTHON) docs/site/build.py

test-site: site ## the site's diagrams and searches in Chromium, which must be installed
	$(SITE_PYTHON) -m pip install --quiet --no-deps -r docs/site/requirements-check.txt
	$(SITE_PYTHON) docs/site/check.py

tour: ## a new user's first steps: a server, a message in each language, and a three-node failover
	docs/start/tour.sh

test-helm: ## docs/operate/kubernetes.md under load on real Kubernetes, from the latest release to this tree; needs root (see jepsen/lab/README.md)
	jepsen/lab/test-helm.sh

test-kube-token: ## docs/operate/roles.md with the tokens of a real Kubernetes API server; needs Linux and micromamba
	jepsen/lab/test-kube-token.sh

sim: ## sweep SIM_SEEDS seeds, rerun a sample in another process and on Pebble, and require the coverage probes
	go run ./cmd/sqssim sweep --count $(SIM_SEEDS) --profiles default,default,default,moves,corruption,placement,recovery --require-probes $(SIM_FLAGS)

# The gate requires no probes or bands: on new seeds they can fail by chance, and no rerun on the base can tell whose fault that is.
gate: ## does this tree fail seeds that GATE_BASE passes? 500 seeds, derived from GATE_START; writes out/gate
	rm -f out/gate/summary.json out/gate/summary.md
	go build -o bin/sqssim ./cmd/sqssim
	./bin/sqssim sweep --base '$(GATE_BASE)' --start '$(GATE_START)' --count 500 --tolerate 2 \
		--profiles default,default,default,moves,corruption,placement,recovery \
		--summary out/gate/summary.json --report out/gate $(GATE_FLAGS)

# Reruns are rare, since a long sweep has enough of them. Their interval is prime, so that they meet every profile.
sim-nightly: ## sweep all profiles for NIGHTLY_TIME from a seed derived from NIGHTLY_START; writes out/nightly.json and records findings
	rm -f out/nightly.json out/nightly/summary.md
	go build -o bin/sqssim ./cmd/sqssim
	./bin/sqssim sweep --start $(NIGHTLY_START) --for $(NIGHTLY_TIME) --findings sim/findings.json \
		--profiles default,default,default,moves,moves,corruption,placement,placement,recovery,upgrade,deep,lite \
		--require-probes --rerun-every 101 --max-kinds $(NIGHTLY_KINDS) --run-limit 10m \
		--summary out/nightly.json --report out/nightly $(NIGHTLY_FLAGS) || \
		{ [ ! -f out/nightly.json ] || ./bin/sqssim findings --add out/nightly.json; exit 1; }

sim-cover: ## statement coverage by a sweep of each package of node that the simulator links; fails if the total is below COVER_LEAST percent
	@dir=$$(mktemp -d) && trap 'rm -rf "$$dir"' EXIT && mkdir "$$dir/data" && \
	go build -cover -coverpkg=./node/...,./cmd/sqssim -o "$$dir/sqssim" ./cmd/sqssim && \
	{ GOCOVERDIR="$$dir/data" "$$dir/sqssim" sweep --count $(COVER_SEEDS) --profiles default,moves,corruption,placement,recovery >"$$dir/log" || \
		{ cat "$$dir/log"; exit 1; }; } && \
	go tool covdata percent -i="$$dir/data" -pkg=sqsd/node/... && \
	go tool covdata textfmt -i="$$dir/data" -pkg=sqsd/node/... -o "$$dir/profile" && \
	GOCOVERDIR="$$dir/data" "$$dir/sqssim" cover --profile "$$dir/profile" --least $(COVER_LEAST)

mutants: ## mutation testing: the simulator must catch every mutant within MUTANT_SEEDS seeds
	go run ./cmd/sqssim mutants --seeds $(MUTANT_SEEDS)

old-rules: ## switch each format gate of the state machine to the newest rule; a test must fail
	go test -vet=off -count=1 -timeout 45m -run TestEveryOldRuleIsPinned ./sim/mutants/auto -old-rules

browser: ## the console and the failure report in Chromium, which must be installed; writes screenshots to out/console
	go vet -tags browser ./sim/explain ./cmd/sqsd/e2e
	go test -tags browser -count=1 -run Browser ./sim/explain ./cmd/sqsd/e2e

jepsen-long: ## faults on seven real nodes for JEPSEN_TIME, optionally with JEPSEN_SEED and the mutant JEPSEN_BUG; needs Linux namespaces
	@mkdir -p out
	go test -count=1 -v -run 'TestLong$$' -timeout 0 -artifacts -outputdir "$(CURDIR)/out" ./jepsen -long $(JEPSEN_TIME) -seed $(JEPSEN_SEED) -bug '$(JEPSEN_BUG)'

bench-programs:
	go build -o bin/ ./cmd/sqsd ./cmd/sqsbench
	go build -C cmd/sqsbench/natsload -o "$(CURDIR)/bin/" . github.com/nats-io/nats-server/v2

bench: bench-programs ## benchmark against the null server and NATS, in 45 minutes; BENCH=--quick is a trial, BENCH='--out docs/reference' updates the manual
	./bin/sqsbench suite --rounds 7 --duration 2s --warmup 500ms $(BENCH)

# With cgroup v2, the benchmark must be the only process in its cgroup.
AS_ROOT    ?= $(if $(filter 0,$(shell id -u)),,sudo)
OWN_CGROUP ?= $(if $(wildcard /sys/fs/cgroup/cgroup.controllers),systemd-run --quiet --scope -p Delegate=yes)

bench-volumes: bench-programs ## three nodes and NATS on emulated cloud volumes; VOLUMES=-h lists the options; needs Linux and root
	@mkdir -p out/volumes
	$(AS_ROOT) $(OWN_CGROUP) ./bin/sqsbench volumes $(VOLUMES)

fuzz: ## run every fuzz target for FUZZ_TIME
	@for pkg in $$(go list ./...); do \
		for f in $$(go test -list '^Fuzz' $$pkg | grep '^Fuzz' || true); do \
			echo "fuzz $$pkg $$f"; go test -run '^$$' -fuzz "^$$f$$" -fuzztime $(FUZZ_TIME) $$pkg || exit 1; \
		done; \
	done
