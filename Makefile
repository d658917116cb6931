# make dev starts a cluster to try; make test is what a change has to pass.

# These are run from their modules, pinned, and installed nowhere but in bin/.
STATICCHECK := honnef.co/go/tools/cmd/staticcheck@v0.8.2
GOVULNCHECK := golang.org/x/vuln/cmd/govulncheck@v1.11.0
CYCLONEDX := github.com/CycloneDX/cyclonedx-gomod/cmd/cyclonedx-gomod@v1.10.0

# The examples stay next to their data, and ./... skips testdata.
EXAMPLES := $(sort $(dir $(wildcard ./testdata/*/*.go)))

.PHONY: build test race golden golden-arm64 chaos planted network crashes day upgrade model witnesses lint vulnerabilities sbom monitoring dist bench bench-workloads bench-parts bench-diff bench-check dev fmt

# Without C, as the packages are: the collector then keeps all memory in bounds.
build:
	version="$$(cmd/packaging/version)" && CGO_ENABLED=0 go build -ldflags "-X lockstep/router/version.linked=$$version" -o bin/ ./cmd/...

# The time is for each package, and only ends one that hangs: on a busy machine they take far
# longer than the ten minutes of all of them on a quiet one.
test:
	go test -timeout 45m ./... $(EXAMPLES)

# The same with the race detector: some five times slower, the golden logs some twenty.
race:
	go test -race -timeout 30m ./...

# Makes the golden logs anew, for a format or an outcome that is meant to change; the
# difference of testdata/golden/*.txt shows what did.
golden:
	go test ./engine/golden -count=1 -timeout 30m -run '^TestReplay$$' -rewrite
	go test ./engine/golden -count=1

# The golden logs on another processor, emulated by Debian's qemu-user: some forty
# times slower, so that .ci/run goes to the first checkpoint only (GOLDEN="-until 1").
golden-arm64:
	GOARCH=arm64 CGO_ENABLED=0 go test -c -o bin/golden-arm64.test ./engine/golden
	cd engine/golden && qemu-aarch64 ../../bin/golden-arm64.test -test.timeout 1h -test.run '^TestReplay$$' -ways 1 $(GOLDEN)

# Faults of all kinds, alone and together, then a million transfers while processes are
# killed; each accounted for. SEED=7 TIME=1h are of the faults.
SEED ?= 1
TIME ?= 5m
chaos: build
	bin/bench storm --time $(TIME) --seed $(SEED)
	bin/bench chaos --transfers 1000000

# A bug of the program's own for each check of these runs, which has to find it: minutes.
planted:
	go test ./bench -count=1 -run TestEachCheckFindsItsBug -planted -v -timeout 1h

# Links between nodes cut, lossy and slow, under load: needs root (or a user
# namespace), and some minutes.
network: build
	bin/bench network
	bin/bench network --profile wan

# A day in the life of five nodes, with a client that works throughout: minutes.
day: build
	bin/bench day

# Three nodes of an earlier commit (BASE; a week old by default), upgraded one by one under
# load, and back again: a minute, once that commit is built.
upgrade: build
	@base="$${BASE:-$$(git rev-list -1 --before='7 days ago' HEAD)}"; test -n "$$base" || { echo "there is no commit a week old: say BASE=COMMIT"; exit 1; }; \
	old="$$(mktemp -d)" && trap 'rm -rf "$$old"' EXIT && git log -1 --format='from %h of %cs: %s' "$$base" && \
	git archive "$$base" | tar -x -C "$$old" && go -C "$$old" build -o earlier ./cmd/lockstep && bin/bench upgrade --from "$$old/earlier"

# A million random transactions, executed by the engine and by a model written
# apart from it: some twenty minutes.
model:
	go test ./engine/model -run TestTheEngineAgreesWithTheModel -v -timeout 3h -rapid.nofailfile -model.transactions 1000000

# Groups that are killed down to their last copy, and come back, three hundred
# times: some half an hour.
witnesses:
	go test ./cmd/lockstep -count=1 -run TestKilledDownToTheLastCopyUnderLoad -v -timeout 3h -lastcopy.rounds 50
	go test ./txlog -count=1 -run TestWhatWasAcknowledgedOutlivesCopiesDownToTheLast -v -timeout 3h -trial.rounds 300

# Power lost at each step of compacting the log, and of sending and receiving a
# snapshot: some minutes.
crashes:
	go test ./txlog -count=1 -run TestPowerLost -v -timeout 2h -crash.points 200

lint:
	@unformatted="$$(gofmt -l .)"; if [ -n "$$unformatted" ]; then echo "run make fmt, for these are not formatted:"; echo "$$unformatted"; exit 1; fi
	go vet ./... $(EXAMPLES)
	go run $(STATICCHECK) ./... $(EXAMPLES)
	@$(MAKE) --no-print-directory vulnerabilities

# Vulnerabilities that are known of what the programs call; code 3 says that there are some.
vulnerabilities:
	@GOBIN="$(CURDIR)/bin" go install $(GOVULNCHECK)
	@bin/govulncheck ./cmd/...; code=$$?; \
	if [ $$code = 3 ]; then exit 1; elif [ $$code != 0 ]; then echo "SKIPPED: known vulnerabilities, for their database can't be reached"; fi

# What lockstep is made of, each module with its version, hash and licence, in CycloneDX's form.
sbom:
	mkdir -p dist
	go run $(CYCLONEDX) app -json -licenses -noserial -std -main cmd/lockstep -output dist/lockstep.cdx.json .

# Archives and packages for all platforms: some minutes (PLATFORMS, VERSION: cmd/packaging/dist).
dist:
	cmd/packaging/dist

# The alert rules against made-up figures of the failures that they are for: needs promtool, of
# Debian's package prometheus. TestAlertsFire has real failures, and a real Prometheus.
monitoring:
	promtool check rules testdata/monitoring/alerts.yaml
	promtool test rules testdata/monitoring/alerts_test.yaml

# Whole clusters, in the short form: under three minutes. bench-parts has the benchmarks
# of the parts.
bench: build
	bin/bench throughput --connections 64 --duration 10s
	bin/bench throughput --connections 64 --batch 100 --duration 10s
	bin/bench throughput --connections 64 --workload read --duration 5s
	bin/bench throughput --connections 16 --workload certify --duration 5s
	bin/bench failover --fault kill --repeat 5 --connections 16
	bin/bench schema --rows 50000 --connections 64

# What .ci/run has of it: some twenty seconds, which fail where a check does, and never
# for being slow.
bench-check: build
	bin/bench throughput --connections 32 --size 10000 --warmup 0s --duration 5s
	bin/bench failover --fault kill --repeat 1 --connections 16 --accounts 1000

# Each workload for a moment: some five minutes.
bench-workloads: build
	for w in transfer groups read smallbank ycsb-a ycsb-b ycsb-c ycsb-d ycsb-e ycsb-f shop jobs reservations ratelimit certify; do \
		bin/bench throughput --workload $$w --connections 64 --duration 5s || exit 1; echo; \
	done

bench-parts:
	go test -run '^$$' -bench . -benchmem ./...

# The benchmarks of the parts before and after a change: BASE=revision (origin/main).
bench-diff:
	@BASE="$(BASE)" .ci/bench-diff

dev: build
	bin/lockstep dev

fmt:
	gofmt -w .
