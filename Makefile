# make dev starts a local cluster. Every change must pass make test and make test-slow.

# These tools are pinned, and installed once for each version of Go. go run would ask the module proxy at every start.
TOOLS := bin/tools/$(firstword $(shell go env GOVERSION))
STATICCHECK := $(TOOLS)/honnef.co/go/tools/cmd/staticcheck@v0.8.2
GOVULNCHECK := $(TOOLS)/golang.org/x/vuln/cmd/govulncheck@v1.11.0
GOTESTSUM := $(TOOLS)/gotest.tools/gotestsum@v1.13.0
CYCLONEDX := $(TOOLS)/github.com/CycloneDX/cyclonedx-gomod/cmd/cyclonedx-gomod@v1.10.0

# The examples stay next to their data, and ./... skips testdata.
EXAMPLES := $(sort $(dir $(wildcard ./testdata/*/*.go)))

# Nothing needs C. With one setting, the programs, tests and linters share compiled packages.
export CGO_ENABLED = 0
# Your own context must not send a test's commands to a real cluster.
export LOCKSTEP_CONTEXT = none

.PHONY: build test test-slow clients client-packages console-libraries fuzz api race race-check golden golden-arm64 chaos storm-check rollout-kills planted simulate simulate-check worlds accidents backup-cost histories batches network sites moves mirror crashes day upgrade releases upgrade-releases released-commands model numeric billing witnesses lint vulnerabilities sbom monitoring alerts dist platforms windows bench bench-workloads bench-ratios bench-clients bench-reads bench-parts bench-diff bench-check dev fmt

# Build without cgo, like the releases, so that the garbage collector limits all memory.
BUILD = version="$$(cmd/packaging/version)" && go build -ldflags "-X lockstep/router/version.linked=$$version" -o bin/
build:
	$(BUILD) ./cmd/...

$(TOOLS)/%:
	GOBIN='$(CURDIR)/$@.new' go install $*
	@mv '$@.new'/* '$@' && rmdir '$@.new'

# go test hides skipped tests. This lists them at the end, with their reasons.
GO_TEST := $(GOTESTSUM) --format pkgname --format-icons text --format-hide-empty-pkg --

# make test takes under five minutes on two cores, once the code is compiled. It leaves the tests whose
# names start with TestSlow to make test-slow. The timeouts are per package and only catch hangs.
# Tests of clusters mostly wait, so several run at once even on two cores. The longest packages start
# first, or they would run alone at the end.
LONGEST := ./router/node ./cmd/lockstep
test: $(GOTESTSUM)
	$(GO_TEST) -p 4 -parallel 4 -timeout 30m -skip '^TestSlow' $(LONGEST) ./... $(EXAMPLES)

SLOW = $(sort $(dir $(shell grep -rl --include='*_test.go' '^func TestSlow' ./bench ./cmd ./engine ./policy ./router ./testdata ./txlog)))
# router/node runs alone. Its nodes share one process, which gets so little time beside the many processes of
# other tests that they keep electing leaders. Of the rest, the longest start first.
test-slow: $(GOTESTSUM)
	$(GO_TEST) -parallel 5 -timeout 45m -run '^TestSlow' ./router/node
	$(GO_TEST) -p 2 -parallel 4 -timeout 45m -run '^TestSlow' ./cmd/lockstep ./bench/trial ./bench/speed $(filter-out ./router/node/,$(SLOW))

# Lint and test the TypeScript and Python clients, generated code, and all clients against killed
# nodes. Needs Node 26, Chromium, and Python 3.10 with the tools in python/pyproject.toml.
clients: build client-packages
	$(MAKE) --no-print-directory --jobs 2 check-python check-other-clients
	$(LOAD_CHECK) 'node router/client/typescript/bench/load.mjs'
	$(LOAD_CHECK) 'node router/client/typescript/bench/load.mjs' --workload read
	PYTHONPATH=router/client/python/src $(LOAD_CHECK) 'python3 router/client/python/bench/load.py'
	PYTHONPATH=router/client/python/src $(LOAD_CHECK) 'python3 router/client/python/bench/load.py' --workload read

# These two mostly wait, so they run at once. The shared tests need the compiled TypeScript client.
.PHONY: check-python check-other-clients
check-python:
	router/client/python/check lint test
check-other-clients: $(GOTESTSUM)
	npm --prefix router/client/typescript run lint
	npm --prefix router/client/typescript test
	$(GO_TEST) -count=1 -tags clients -timeout 15m ./router/client/conformance

LOAD_CHECK := bin/bench throughput --no-yardstick --connections 8 --accounts 100 --warmup 500ms --duration 1s --program

NODE_PROJECTS := client/typescript client/typescript/test/runtimes client/conformance/testdata/generators console/libraries
client-packages: $(NODE_PROJECTS:%=router/%/node_modules/.package-lock.json)

# Bundle the console's libraries after a change of their versions, and commit the result. Needs Node 26.
console-libraries: router/console/libraries/node_modules/.package-lock.json
	cd router/console/libraries && node bundle.js

%/node_modules/.package-lock.json: %/package-lock.json
	cd $* && npm ci --no-audit --no-fund

# The race detector makes tests about five times slower, and the golden logs twenty times.
race:
	CGO_ENABLED=1 go test -race -timeout 30m ./...

# The race detector on the packages with most concurrency, for .ci/run. It leaves out tests that only
# move much data, which would take three minutes. RUN=NAME chooses tests.
BULK_TESTS := TestSlowPackedOutcomesAgreeWithAMap|TestPackedFilterAfterARestart|TestRepeatsAreFoundInLittleMemory|TestScansOfMuchThatIsNotWanted|TestCompleteImportsAreForgottenFirst
RACE_TEST := CGO_ENABLED=1 go test -race -short -vet=off -timeout 30m
race-check:
	$(RACE_TEST) -run '$(RUN)' -skip '^($(BULK_TESTS))$$' ./txlog ./engine ./engine/dedup ./engine/feed ./engine/overlay ./router ./router/order ./router/routes/... ./router/client ./router/tasks/... ./router/mirror
	$(RACE_TEST) -run '$(or $(RUN),^TestReadingAhead)' ./engine/sql
	$(RACE_TEST) -run '$(RUN)' -skip '^TestSlow' ./router/node/...
	$(RACE_TEST) -run '$(or $(RUN),^TestSlowAMirrorIsATask$$)' ./router/node

# Compile most of what race-check needs, so that .ci/run can do that early. It links nothing, because Go doesn't cache that.
.PHONY: race-packages
race-packages:
	CGO_ENABLED=1 go build -race ./router/node

# Run each fuzz function for FUZZTIME. FUZZ=engine/sql chooses folders.
FUZZTIME ?= 5s
FUZZ ?= bench cmd engine policy router txlog
fuzz:
	.ci/fuzz $(FUZZTIME) $(FUZZ)

# Regenerate the golden logs after an intended change of format or outcome. Review the diff of
# testdata/golden/*.txt.
golden:
	go test ./engine/golden -count=1 -timeout 30m -run '^TestReplay$$' -rewrite
	go test ./engine/golden -count=1

# Replay the golden logs on another architecture with Debian's qemu-user. This is about forty times
# slower, so .ci/run stops at the first checkpoint (GOLDEN="-until 1").
golden-arm64:
	GOARCH=arm64 go test -c -o bin/golden-arm64.test ./engine/golden
	cd engine/golden && qemu-aarch64 ../../bin/golden-arm64.test -test.timeout 1h -test.run '^TestReplay$$' -ways 1 $(GOLDEN)

# Inject random faults (SEED=7 TIME=1h), then verify a million transfers while killing processes.
SEED ?= 1
TIME ?= 5m
chaos: build
	bin/bench storm --time $(TIME) --seed $(SEED)
	bin/bench chaos --transfers 1000000

# A short storm for .ci/run. Each version of the source has its own seed, so a failure can be repeated.
storm-check: SEED = $$((0x$$(git rev-parse 'HEAD^{tree}' | cut -c1-6)))
storm-check: build
	bin/bench storm --time 40s --longest 4s --connections 4 --least 1 --auth --tls --seed $(SEED)

# Kill the primary and each holder at every step of a rollout. Takes minutes.
rollout-kills:
	go test ./bench/trial -count=1 -run TestSlowARolloutSurvivesKills -kills -v -timeout 1h

# Plant a bug for each chaos check, five for the two worlds, three for the accidents, and ten for the simulation.
# Each must be found. Takes minutes.
planted:
	go test ./bench -count=1 -run TestEachCheckFindsItsBug -planted -v -timeout 1h
	go test ./router/node/internal/worlds -count=1 -run TestTheBriefRunFindsEachBug -planted -v -timeout 1h
	go test ./router/node/internal/accidents -count=1 -run TestTheBriefRunFindsEachBug -planted -v -timeout 1h
	go test ./router/node/internal/simulation -count=1 -run TestTenMinutesFindEachBug -planted -v -timeout 2h

# Simulate lives of clusters until TIME has passed, and keep the log of a failure in bin/simulation.
# SEED=7 begins with that seed instead of a random one, and TIME=0 runs only one life.
simulate: SEED = 0
simulate:
	go test ./router/node/internal/simulation -count=1 -run TestLives -v -timeout 0 \
		-simulate.time $(TIME) -simulate.seed $(SEED) -simulate.logs '$(CURDIR)/bin/simulation'

# A minute of simulation for .ci/run. It always has the same seeds, so that a failure points to the change.
simulate-check:
	$(MAKE) --no-print-directory simulate TIME=1m SEED=1

# Restore a cluster's backup after accidents, for 200 seeds. Takes minutes.
accidents:
	go test ./router/node/internal/accidents -count=1 -run GreenBackup -accidents.seeds 200 -parallel 4 -timeout 1h

# Count the requests that the backup of 100 groups sends to a bucket, and print their price. Takes minutes.
backup-cost:
	go test ./router/node/internal/accidents -count=1 -run HundredGroups -accidents.cost 130s -v

# Compare what a tenant sees alone and beside another one, for 1,000 seeds. Takes minutes.
worlds:
	go test ./router/node/internal/worlds -count=1 -run TwoWorlds -worlds.seeds 1000 -timeout 1h

# Decide on moves in 1,000 random histories of clusters. Takes minutes.
histories:
	go test ./router/node/internal/heal -count=1 -run Invariants -heal.seeds 1000 -timeout 1h

# Compare chosen plans with all others, and merged or skipped rows with whole sorts, for many seeds. Takes minutes.
.PHONY: plans
plans:
	go test ./engine/sql -count=1 -plan.seeds 300 -merge.seeds 20000 -timeout 1h

# Compare direct writes with evaluated ones and with SQLite, for many seeds. Takes minutes.
.PHONY: direct
direct:
	go test ./engine/sql -count=1 -run Direct -direct.seeds 300 -writes.statements 20000 -timeout 1h

# Compare runs in batches with single transactions, for 1,000 seeds. Takes minutes.
batches:
	go test ./engine/sql -count=1 -run ARunDoes -v -batches.seeds 1000 -timeout 1h

# Inject network faults under load. Needs root or a user namespace. Takes minutes.
network: build
	bin/bench network
	bin/bench network --profile wan

# Measure a standby site, switch to it and fail over. Needs root or a user namespace. Takes minutes.
sites: build
	bin/bench sites
	bin/bench sites --only switch --data 1GiB

# Let sixteen groups under load follow nodes that join and fail, and heal 100 idle ones. Takes minutes.
moves: build
	bin/bench moves

# Measure a mirror in PostgreSQL, and kill all its parts. Takes minutes.
mirror: build
	bin/bench mirror

# Simulate a day of operations on five nodes under load. Takes minutes.
day: build
	bin/bench day

# Upgrade three nodes from commit BASE (default: a week old) under load, downgrade and upgrade them
# again, and raise the format to the newest. Takes a minute after BASE is built.
upgrade: build
	@base="$${BASE:-$$(git rev-list -1 --before='7 days ago' HEAD)}"; test -n "$$base" || { echo "there is no commit a week old: say BASE=COMMIT"; exit 1; }; \
	old=bin/earlier/$$(git rev-parse -q --verify "$$base^{commit}" || echo "$$base") && $(MAKE) -s "$$old" && \
	git log -1 --format='from %h of %cs: %s' "$$base" && bin/bench upgrade --from "$$old"

# The same from each release.
RELEASES := 7c7cf72ee9aeef7d6e48e2118989e446a9e63b01 3afb2f05c308f25d23481d6d729452446eb4f6d2 979c7f836bb879d9abaec055e444d37108c1ccac 2be51728d3034d7a96f19acfac32fceac436770e a2c2679c355d17b51ebe320f220d19e26385d7b3
LAST_RELEASE := $(lastword $(RELEASES))
releases: $(RELEASES:%=bin/earlier/%)
upgrade-releases: releases
	for base in $(RELEASES); do $(MAKE) --no-print-directory upgrade BASE=$$base || exit 1; done

# Run the commands of the last release against a cluster of this version. Takes a minute after it is built.
released-commands: bin/earlier/$(LAST_RELEASE) $(GOTESTSUM)
	$(GO_TEST) -count=1 -tags releases -parallel 4 -timeout 30m -run ReleasedCommands ./cmd/lockstep -release $(LAST_RELEASE)

# $(call checkout,COMMIT) puts a commit's source into the temporary folder $old.
checkout = git cat-file -e "$(1)^{commit}" 2>/dev/null || { echo "this clone lacks the commit $(1): fetch the whole history (git fetch --unshallow)"; exit 1; }; \
	old="$$(mktemp -d)" && trap 'rm -rf "$$old"' EXIT && git archive $(1) | tar -x -C "$$old"

bin/earlier/%:
	@$(call checkout,$*) && go -C "$$old" build -o "$(CURDIR)/$@" ./cmd/lockstep

# Fetch the tools, and the modules of this version, its tests and the releases. The checks then need no module proxy.
.PHONY: downloads
downloads: $(GOTESTSUM) $(STATICCHECK) $(GOVULNCHECK)
	go mod download
	go -C router/client/conformance/testdata/generators/oapi-codegen mod download
	@for release in $(RELEASES); do ($(call checkout,$$release) && go -C "$$old" mod download) || exit 1; done

# Check that the Go client keeps all exported names of the last release.
api:
	@$(call checkout,$(LAST_RELEASE)) && go test -count=1 -tags api -timeout 1h -run ReleasedGoNames ./cmd/packaging -released "$$old"

# Compare the engine with an independent model on a million random transactions. Takes minutes.
model:
	go test ./engine/model -run TestTheEngineAgreesWithTheModel -v -timeout 3h -model.transactions 1000000

# Bill 100,000 customers of testdata/billing while the primary is killed, and print the time.
billing:
	go test ./cmd/lockstep -count=1 -run TestSlowBillingSurvivesKilledPrimaries -v -timeout 1h -billing.customers 100000

# Kill groups down to their last replica and bring them back, 300 times. Takes half an hour.
witnesses:
	go test ./cmd/lockstep -count=1 -run TestSlowKilledDownToTheLastCopyUnderLoad -v -timeout 3h -lastcopy.rounds 50
	go test ./txlog -count=1 -run TestWhatWasAcknowledgedOutlivesCopiesDownToTheLast -v -timeout 3h -trial.rounds 300

# Simulate a power loss at each step of log compaction and snapshot transfer. Takes minutes.
crashes:
	go test ./txlog -count=1 -run TestSlowPowerLost -v -timeout 2h -crash.points 200

lint: $(STATICCHECK)
	@unformatted="$$(gofmt -l . | grep -v node_modules/)"; if [ -n "$$unformatted" ]; then echo "run make fmt, for these are not formatted:"; echo "$$unformatted"; exit 1; fi
	go vet -tags api,clients,numeric,platforms,releases ./... $(EXAMPLES)
	$(STATICCHECK) -tags api,clients,numeric,platforms,releases ./... $(EXAMPLES)
	@$(MAKE) --no-print-directory vulnerabilities

# Check called code for known vulnerabilities.
vulnerabilities: $(GOVULNCHECK)
	@said="$$($(GOVULNCHECK) ./cmd/... 2>&1)"; code=$$?; echo "$$said"; \
	case "$$said" in *"fetching vulnerabilities"*) echo "SKIPPED: known vulnerabilities, for their database can't be reached" ;; *) exit $$code ;; esac

# Write a CycloneDX bill of materials, with each module's version, hash and licence.
sbom: $(CYCLONEDX)
	mkdir -p dist
	$(CYCLONEDX) app -json -licenses -noserial -std -main cmd/lockstep -output dist/lockstep.cdx.json .

# Build archives and packages. Takes minutes. See cmd/packaging/dist for PLATFORMS and VERSION.
dist:
	cmd/packaging/dist

# Check the types of the program and its libraries for every platform of dist. Takes a CPU minute,
# while building them takes over five each.
platforms:
	go test -count=1 -tags platforms -timeout 45m -run EveryPlatform ./cmd/packaging

# Run the Windows program under Wine, also as a node among Linux nodes. Takes minutes. Needs the
# Debian packages wine64 and gcc-mingw-w64-x86-64-win32.
windows: build
	.ci/windows

# Test the alert rules on synthetic metrics. Needs promtool (Debian package prometheus).
# TestSlowAlertsFire uses real failures and a real Prometheus.
monitoring:
	promtool check rules testdata/monitoring/alerts.yaml
	promtool test rules testdata/monitoring/alerts_test.yaml

# Compares decimals with the numeric of a real PostgreSQL.
numeric:
	go test -tags numeric ./bench/peers -count=1 -run '^TestDecimalsAgreeWithPostgreSQL$$' -v

# Triggers every alert with a real cluster and a real Prometheus. It takes about three minutes.
alerts:
	go test ./router/node -count=1 -run '^TestSlowAlertsFire$$' -v -parallel 4 -alerts
	go test ./cmd/lockstep -count=1 -run '^TestSlowAlertsFire$$' -v

# Run short cluster benchmarks, in under three minutes. bench-parts benchmarks the components.
bench: build
	bin/bench throughput --connections 64 --duration 10s
	bin/bench throughput --connections 64 --batch 100 --duration 10s
	bin/bench throughput --connections 64 --workload read --duration 5s
	bin/bench throughput --connections 16 --workload certify --duration 5s
	bin/bench failover --fault kill --repeat 5 --connections 16
	bin/bench failover --application --repeat 6
	bin/bench schema --rows 50000 --connections 64

# A twenty-second subset for .ci/run. It fails only if a check fails, never for being slow.
bench-check: build
	bin/bench throughput --connections 32 --size 10000 --warmup 0s --duration 5s
	bin/bench failover --fault kill --repeat 1 --connections 16 --accounts 1000

# Run each workload briefly. Takes about five minutes.
bench-workloads: build
	for w in transfer sql groups across read smallbank ycsb-a ycsb-b ycsb-c ycsb-d ycsb-e ycsb-f shop jobs reservations ratelimit certify; do \
		bin/bench throughput --workload $$w --connections 64 --duration 5s || exit 1; echo; \
	done

# Measure throughput and cost relative to their limits on this machine. Takes about five minutes.
bench-ratios: build
	@.ci/bench-ratios

# Measure the Go, TypeScript and Python clients relative to bench's own connections on commit BASE
# (default: the last release), and then their reads. COUNT turns of WARMUP and DURATION take about ten minutes.
bench-clients: build router/client/typescript/node_modules/.package-lock.json
	npm --silent --prefix router/client/typescript run build
	@base="$${BASE:-$(LAST_RELEASE)}"; old=bin/earlier/$$(git rev-parse -q --verify "$$base^{commit}" || echo "$$base") && \
	$(MAKE) -s "$$old" && .ci/bench-ratios clients "$$old"

# Measure only the clients' reads, relative to pgbench. Takes about three minutes.
bench-reads: build router/client/typescript/node_modules/.package-lock.json
	npm --silent --prefix router/client/typescript run build
	@.ci/bench-ratios reads

bench-parts:
	go test -run '^$$' -bench . -benchmem ./...

# Compare component benchmarks with revision BASE (default: origin/main).
bench-diff:
	@BASE="$(BASE)" .ci/bench-diff

# It warns if the current context leads elsewhere.
dev: LOCKSTEP_CONTEXT =
dev:
	$(BUILD) ./cmd/lockstep
	bin/lockstep dev

fmt:
	gofmt -w .
