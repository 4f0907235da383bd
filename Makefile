# Everything a person or CI does with the repository. Only Go is needed, but for interop.

SIM_SEEDS   ?= 1000
COVER_SEEDS ?= 800
COVER_LEAST ?= 80
NIGHTLY_TIME  ?= 8h
NIGHTLY_START ?= $(shell git rev-parse HEAD)-$(shell date -u +%F)
NIGHTLY_KINDS ?= 6
CHAOS_SEEDS ?= 1000
FUZZ_TIME   ?= 10s
BENCH       ?= --out docs
MUTANT_SEEDS ?= 2000
JEPSEN_TIME ?= 60m
JEPSEN_SEED ?= 0
JEPSEN_BUG  ?=

.PHONY: run test lint interop chaos outage spread tour sim sim-nightly sim-cover browser mutants bench fuzz jepsen-long

run: ## a working queue on this machine
	go run ./cmd/sqsd

test: ## all tests
	go test -timeout 20m ./...

lint: ## format, vet, static analysis; also of what is built for Windows
	@out=$$(gofmt -l .); if [ -n "$$out" ]; then echo "gofmt would change:"; echo "$$out"; exit 1; fi
	go vet ./...
	go tool staticcheck ./...
	GOOS=windows go build -o /dev/null ./cmd/sqsd
	GOOS=windows go vet ./...

interop: ## SDKs of four languages, the AWS CLI and libraries on them against a running server; installs their packages
	go vet -tags interop ./cmd/sqsd/e2e ./cmd/sqsd/interop/...
	go test -tags interop -count=1 -v -parallel 3 -timeout 15m ./cmd/sqsd/interop/...

chaos: ## a worker without mistakes must survive CHAOS_SEEDS servers that misbehave; CI has 20
	CHAOS_SEEDS=$(CHAOS_SEEDS) go test -count=1 -run TestAWorkerWithoutBugsSurvivesChaos ./cmd/sqsd/sqsdtest

outage: ## SDKs with their defaults while nodes come, go, hang and are killed; needs a quiet machine
	go test -tags interop -count=1 -v -run TestSDKs -timeout 10m ./cmd/sqsd/e2e

spread: ## six nodes with 64 shards that move, while nodes lose their data, stay away and are emptied; needs a quiet machine
	go test -tags interop -count=1 -v -run 'TestSixNodes|TestClientsSeeNothingOfShards' -timeout 20m ./cmd/sqsd/e2e

tour: ## the first steps of a stranger: a server, a message in each language, three nodes of which one is killed
	docs/tour.sh

sim: ## seeded simulation sweep with a sample re-run elsewhere and on real Pebble; what so many runs must reach is required
	go run ./cmd/sqssim sweep --count $(SIM_SEEDS) --profiles default,default,default,moves,ruin --require-marks

sim-nightly: ## a sweep for NIGHTLY_TIME on all cores from a seed made of NIGHTLY_START; summary in out/nightly.json
	go build -o bin/sqssim ./cmd/sqssim
	./bin/sqssim sweep --start $(NIGHTLY_START) --for $(NIGHTLY_TIME) --profiles default,default,default,moves,moves,ruin,places,places,deep,lite \
		--require-marks --max-kinds $(NIGHTLY_KINDS) --run-limit 10m --summary out/nightly.json

browser: ## the console, and the page of a failed run, in Chromium, which must be installed; pictures in out/console
	go vet -tags browser ./sim/explain ./cmd/sqsd/e2e
	go test -tags browser -count=1 -run Browser ./sim/explain ./cmd/sqsd/e2e

sim-cover: ## statements of node that simulated runs reach; fails if a package has less than COVER_LEAST percent
	@dir=$$(mktemp -d) && trap "rm -rf $$dir" EXIT && mkdir $$dir/data && \
	go build -cover -coverpkg=./node/...,./cmd/sqssim -o $$dir/sqssim ./cmd/sqssim && \
	GOCOVERDIR=$$dir/data $$dir/sqssim sweep --count $(COVER_SEEDS) --profiles default,moves,ruin >$$dir/log || { cat $$dir/log; exit 1; } && \
	go tool covdata percent -i=$$dir/data -pkg=sqsd/node,sqsd/node/queue,sqsd/node/disk | \
	awk -F 'coverage: ' '{ print; low += $$2 + 0 < $(COVER_LEAST) } END { exit low > 0 || NR != 3 }'

mutants: ## planted bugs, each of which the simulator must catch; with the seeds that it took
	go run ./cmd/sqssim mutants --seeds $(MUTANT_SEEDS)

jepsen-long: ## seven real nodes and all faults for JEPSEN_TIME, by JEPSEN_SEED if given; JEPSEN_BUG plants one. For Linux, as root or in a user namespace
	@mkdir -p out
	go test -count=1 -v -run 'TestLong$$' -timeout 0 -artifacts -outputdir $(CURDIR)/out ./jepsen -long $(JEPSEN_TIME) -seed $(JEPSEN_SEED) -bug '$(JEPSEN_BUG)'

bench: ## side by side with the null server; brings the table in docs/sizing.md up to date; half an hour. BENCH=--quick is a trial
	go build -o bin/ ./cmd/sqsd ./cmd/sqsbench
	./bin/sqsbench suite $(BENCH)

fuzz: ## every fuzz target for FUZZ_TIME
	@for pkg in $$(go list ./...); do \
		for f in $$(go test -list '^Fuzz' $$pkg | grep '^Fuzz' || true); do \
			echo "fuzz $$pkg $$f"; go test -run '^$$' -fuzz "^$$f$$" -fuzztime $(FUZZ_TIME) $$pkg || exit 1; \
		done; \
	done
