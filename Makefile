# Run `make` alone for a list of the targets. docs/internals/testing.md explains the kinds of test.

SHELL := /bin/sh
.SHELLFLAGS := -eu -c
.DEFAULT_GOAL := help

# Everything is compiled in the same way, so that builds, linters and tests share Go's build cache.
export CGO_ENABLED := 0
export GOFLAGS += -trimpath
# The compiler, the linters and the unit tests trade memory for time. End-to-end tests use plain go, because the servers
# that they start must run with their default settings.
GO := GOGC=300 go

.PHONY: help
help: ## print this list
	@grep -hE '^[a-z0-9-]+:.*## ' $(MAKEFILE_LIST) | awk -F ':.*## ' '{printf "make %-18s %s\n", $$1, $$2}'

# ---- Building and packaging ----

# The directory with the binaries that make deb packages. The package is written there, too.
PROGRAMS := bin
# The systems that make dist builds for, and the directory that it writes to.
TARGETS := linux_amd64 linux_arm64 darwin_amd64 darwin_arm64
DIST := dist
# With TRIAL=1, make dist accepts a version of Go that is older than the toolchain in go.mod.
TRIAL :=
NATIVE = $(shell go env GOHOSTOS)_$(shell go env GOHOSTARCH)
# The contact that the packages list. The project has no address, so whoever publishes them sets this.
MAINTAINER := The DEMS authors <dems@dems.invalid>
PACK = $(GO) run ./packaging/internal/pack -maintainer "$(MAINTAINER)"
# The name of the container image, which docker-compose.yml also uses.
export DEMS_IMAGE ?= dems
# The root certificates to copy into the image. These are the paths on Debian, Fedora, SUSE and macOS.
CA_ROOTS ?= $(firstword $(wildcard /etc/ssl/certs/ca-certificates.crt /etc/pki/tls/certs/ca-bundle.crt \
	/etc/ssl/ca-bundle.pem /etc/ssl/cert.pem))
# The time zone database to copy into the image.
TIME_ZONES ?= /usr/share/zoneinfo
COMPOSE = $(shell if docker compose version >/dev/null 2>&1; then echo docker compose; else echo docker-compose; fi)
# No server mounts the volume with the token-signing key.
TOKEN = $(COMPOSE) run --rm -T pki pki token --authority-dir /authority

.PHONY: build
build: ## build demsd, demsctl and demsmirror in bin/
	go build -buildvcs=auto -o bin/ ./cmd/...

.PHONY: deb
deb: GOFLAGS += -ldflags=-s
deb: build ## build a Debian package in bin/
	$(PACK) -programs $(PROGRAMS) -to $(PROGRAMS)

# The environment's GOFLAGS are ignored, so that the build is reproducible. Binaries for this machine are always built,
# because packaging runs them to get the help texts and the version.
.PHONY: dist
dist: GOFLAGS := -trimpath -gcflags=all=-dwarf=false
dist: ## build the release files in dist/: Debian packages, archives for Linux and macOS, checksums
	$(if $(filter 1,$(TRIAL)),,@sh packaging/check-go.sh)
	for target in $(sort $(TARGETS) $(NATIVE)); do \
		GOOS=$${target%_*} GOARCH=$${target#*_} GOAMD64=v1 GOARM64=v8.0 \
		$(GO) build -buildvcs=auto -ldflags '-s -w' -o bin/dist/$$target/ ./cmd/...; \
	done
	$(PACK) -programs bin/dist/$(NATIVE) -to "$(DIST)" $(addprefix bin/dist/,$(TARGETS))

# Compiling outside a container needs no registry, and shares the build cache with make build. The empty directories are
# mount points: a new volume inherits their owner and permissions.
# Less padding between functions (-funcalign) makes the image 0.6 MB smaller.
.PHONY: image
image: ## build the container image from binaries compiled on this machine
	@rm -rf bin/image/volumes bin/image/zoneinfo
	GOOS=linux go build -buildvcs=auto -ldflags "-s -w -funcalign=16" -o bin/image/programs/ ./cmd/...
	@mkdir -p -m 700 $(addprefix bin/image/volumes/,authority backups backup-status data members pki $(addprefix servers/,n1 n2 n3 n4 n5 n6 n7 n8 n9 fe1 fe2))
	@chmod 755 bin/image/programs/*
	install -m 644 "$(or $(CA_ROOTS),$(error no CA roots found: install ca-certificates, or set CA_ROOTS to a PEM file))" \
		bin/image/ca-certificates.crt
	sh packaging/zones.sh "$(TIME_ZONES)" bin/image/zoneinfo
	docker build --quiet --tag $(DEMS_IMAGE) --file packaging/Dockerfile.prebuilt bin/image

.PHONY: up
up: image build ## start a cluster in containers, and wait until it is ready; see docs/operating/containers.md
	$(COMPOSE) up -d || { $(COMPOSE) logs --tail 5 pki; exit 1; }
	$(COMPOSE) exec -T fe1 demsd health frontend --wait 1m
	@sh packaging/next-steps.sh "http://$$($(COMPOSE) port fe1 8080)"

.PHONY: token
WHO := --operator $(or $(USER),operator)
token: ## print an operator's token for that cluster, or a user's: make token WHO='--user MTLC0001'
	@$(TOKEN) $(WHO)

.PHONY: down
down: ## stop that cluster; its data stays in volumes
	$(COMPOSE) --profile second --profile n4 --profile n5 down

.PHONY: drill
DRILL := leader-kill --rounds 3
drill: build ## run a failure drill in temporary containers: make drill DRILL='all --rounds 1'
	$(MAKE) --no-print-directory image DEMS_IMAGE=$(DEMS_IMAGE)-drill
	DEMS_IMAGE=$(DEMS_IMAGE)-drill COMPOSE='$(COMPOSE)' sh packaging/drill.sh $(DRILL)

# ---- Generated files ----

.PHONY: reference
reference: ## regenerate openapi.json and docs/reference
	go test -count=1 -run '^TestOpenAPIIsGenerated$$' ./frontend/rest -args -update
	go test -count=1 -run '^TestReference$$' ./test/manual -args -update

.PHONY: bundle
bundle: GOFLAGS += -gcflags=all=-dwarf=false -ldflags=-w
bundle: ## rebuild the console's bundle after a change in frontend/console; needs only Go
	go run ./frontend/console/internal/bundler frontend/console frontend/internal/assets/bundle

.PHONY: decoder
decoder: ## recompile the door's QR decoder to WebAssembly after a change in its sources; needs only Go
	go run ./frontend/console/internal/decoderbuilder
	@$(MAKE) --no-print-directory bundle

.PHONY: screenshot
screenshot: ## retake the screenshots in the README and the manual (needs chromium and pngquant)
	DEMS_SCREENSHOT=$(CURDIR)/docs go test -count=1 -run '^TestConsole(BehindProxy)?$$/^(guide|operator)$$' ./test/browser
	pngquant --force --ext .png --nofs --strip 64 docs/*.png docs/box-office/*.png

# ---- Linting ----

STATICCHECK := honnef.co/go/tools/cmd/staticcheck@v0.8.2
LINT = $(GO) vet $(1); GOGC=300 "$(CURDIR)/bin/lint/staticcheck" $(1)
# The build tags of tests that a plain go test leaves out.
TEST_TAGS := planted,machine,sweep

.PHONY: tools
tools: ## check that the programs for make test-full are installed, and say how to install the missing ones
	@.ci/tools

# Only Debian's own Node.js finds Debian's modules without NODE_PATH. ESLint's default format needs node-chalk, which may be absent.
.PHONY: lint
lint: ## run gofmt, go vet and staticcheck, and check the console with tsc and ESLint
	@unformatted=$$(gofmt -l .); if [ -n "$$unformatted" ]; then echo "not formatted, run gofmt -w on:"; echo "$$unformatted"; exit 1; fi
	$(GO) vet -tags $(TEST_TAGS) ./...
	$(GO) run $(STATICCHECK) -tags $(TEST_TAGS) ./...
	tsc -p frontend/console
	NODE_PATH=/usr/share/nodejs eslint --format unix frontend/console

# This target is separate from make lint because it compiles large dependencies that no test needs, such as etcd.
.PHONY: lint-rest
lint-rest: overlay ## lint what make lint does not compile: the planted bugs, macOS, the nested modules
	GOBIN="$(CURDIR)/bin/lint" $(GO) install $(STATICCHECK)
	$(GO) build $(WITH_BUGS) -o /dev/null ./cmd/demsd
	export GOOS=darwin; $(call LINT,./cmd/demsd)
	cd test/compare; $(call LINT,./...)
	copy=$$(mktemp -d); trap 'rm -rf "$$copy"' EXIT; cp test/clients/* frontend/rest/openapi.json "$$copy"; cd "$$copy"; mkdir oapi; \
		go tool oapi-codegen -generate types,client -package oapi -o oapi/client.go openapi.json; \
		go tool ogen --config ogen.yml --target ogen --package ogen openapi.json; \
		$(call LINT,.)

.PHONY: check-generated
check-generated: ## check that openapi.json, docs/reference, the console's bundle and the QR decoder are up to date
	$(GO_TEST) -run '^(TestOpenAPIIsGenerated|TestReference|TestBundleIsFresh|TestDecoderIsFresh)$$' \
		./frontend/rest ./test/manual ./frontend/console ./frontend/console/internal/decoderbuilder

# ---- Which test runs where ----
#
# A test's directory decides which target runs it. .ci/run fails if a test is not run by any.

# End-to-end tests start real servers, browsers and containers. make test runs those of test/smoke.
END_TO_END := $(addprefix dems/test/,machine browser faults release manual mirror sweep)
END_TO_END_STAGES = $(addprefix test-e2e-,$(notdir $(END_TO_END:/=)))
# The tests of test/machine that use Docker.
COMPOSE_TESTS := TestCompose TestComposeBuildsOnce TestComposeDrill
MEMORY_LIMIT_TESTS := TestAYearInOneGigabyte TestRestoreInOneGigabyte TestSmallContainersFill
# Scenario tests and the simulation run whole clusters inside the test's process, in virtual time.
SCENARIOS := $(addprefix dems/test/,lifecycle health feed boxoffice)
SIMULATION := dems/test/simulation
# All other packages have unit and property tests.
UNITS = $(filter-out dems/test/smoke dems/test/reliability $(END_TO_END) $(SCENARIOS) $(SIMULATION),$(TESTED))
TESTED = $(shell go list -e -find -tags machine -f '{{if or .TestGoFiles .XTestGoFiles}}{{.ImportPath}}{{end}}' ./...)

# $(call MATCHING,PATTERN) lists the packages with a Go file that matches a regular expression.
MATCHING = $(patsubst .%/,dems%,$(dir $(shell grep -rlE --include='*.go' $(1) .)))
# $(call EXACTLY,NAMES) is a quoted pattern that matches the tests with those names.
EXACTLY = '^($(subst $() ,|,$(strip $(1))))$$'
# $(call LISTED,FILE) joins the names of the tests in a file with |. An optional second argument is a condition for awk.
LISTED = $(subst $() ,|,$(shell awk '/^Test/ && $(or $(2),1) {print $$1}' $(1)))
# The unit test packages that start goroutines or share data with some, and so need the race detector. Some are left to
# make race. Compiling the mirror's SQLite for the detector takes minutes. The others are slow with it, and the
# tests of the packages that they call cover the concurrent code.
CONCURRENT = $(filter-out dems/cmd/demsmirror% dems/cmd/demsctl dems/test/conformance dems/drill/linearizability,$(filter $(call MATCHING, \
	'^[[:space:]]*go [a-z]|"sync(/atomic)?"|/(errgroup|synctest|httptest|testcluster|fakecluster)"$$'),$(UNITS)))
# The largest of those. They run at low priority, so their tests must have no deadline on the real clock.
LARGE_CONCURRENT := dems/fsm dems/frontend dems/node
# The unit test packages with tests that need root or another program, which have the build tag machine.
WITH_MACHINE_TESTS = $(filter $(call MATCHING,'^//go:build (.* && )?machine( |$$)'),$(UNITS))
# The names of the tests that are too slow for make test, and the unit test packages that have any.
LONG = $(call LISTED,test/long-tests.txt)
WITH_LONG = $(filter $(call MATCHING,'^func ($(LONG))[^[:alnum:]]'),$(UNITS))
# The tests that only make race runs with the detector: those with a lot of data, and the long ones that aren't marked "race".
BULKY = AgainstModel|InBulk|^($(call LISTED,test/long-tests.txt,$$2 != "race"))$$
# The flags that compile the planted bugs into the product (test/planted), and the packages with tests that need them.
WITH_BUGS = -tags planted -overlay bin/.planted/overlay.json
PLANTED = $(sort $(dir $(shell grep -rlxE --include='*_test.go' '//go:build (linux && )?planted' .)))

# ---- How tests run ----

# Additional flags for go test, for example TESTFLAGS=-v.
TESTFLAGS :=
# End-to-end tests to leave out, for example WITHOUT='TestCompose TestComposeDrill'.
WITHOUT :=
FUZZTIME := 10s
SOAK := 30m
# The size of make sweep. docs/internals/testing.md also describes SEED, CASE, CLIENTS, SOURCE and SWEEP_LOGS.
LEADERS := 40
FOLLOWERS := 12
NODES := 3
PARALLEL = $(AT_ONCE)

# The targets that .ci/run is made of.
CI_TARGETS := check-generated test test-full test-slow test-long test-machine test-e2e-% test-simulation test-race test-race-large
# DWARF takes an eighth of the compiler's time, and only debuggers read it.
lint lint-rest $(CI_TARGETS) race sweep: GOFLAGS += -gcflags=all=-dwarf=false -ldflags=-w
$(CI_TARGETS) race sweep: export TMPDIR := $(or $(TMPDIR),$(shell sh .ci/tmpdir))
# Property tests get few cases, and the same ones every time. make reliability draws new ones.
$(CI_TARGETS) race: export RAPID_CHECKS ?= 30
$(CI_TARGETS) race: export RAPID_SEED ?= 1

# Many tests wait more than they compute, so two run at a time for each processor.
AT_ONCE = $(shell echo $$((2 * $$(getconf _NPROCESSORS_ONLN 2>/dev/null || echo 2))))
# make lint runs go vet, so the tests don't.
GO_TEST = $(GO) test -vet=off $(TESTFLAGS)
# Several compilers and linkers run at a time, and each needs less processor time with one thread.
ONE_THREAD_TOOLS := -toolexec 'env GOMAXPROCS=1'
# To cache a result, Go examines every path that the test has opened. The slow tests open millions, so that takes minutes.
SLOW_TEST_FLAGS := -count=1 $(ONE_THREAD_TOOLS)
# Go's cache of test results knows nothing about the servers that a test starts (-count=1). Some of these tests call make,
# which must not inherit the options of this one.
GO_TEST_SERVERS = MAKEFLAGS= go test -vet=off -count=1 -parallel $(AT_ONCE) $(TESTFLAGS)
# The race detector needs cgo. By default it sleeps for a second when a program exits, and a larger heap slows it down.
RACE := CGO_ENABLED=1 GORACE=atexit_sleep_ms=0 $(GO) test -race $(SLOW_TEST_FLAGS) -tags machine -exec 'env CGO_ENABLED=0 GOGC=100'
# Runs a command only on processor time that nothing else wants.
WHEN_IDLE = nice -n 19 $(shell chrt --idle 0 true 2>/dev/null && echo chrt --idle 0)
# With an empty build cache, the other jobs can keep such a command waiting for most of an hour.
IDLE_TIMEOUT := -timeout 2h
# $(call STAGES,TARGETS) makes the targets one after the other, prints the time of each, and stops at the first that fails.
# An optional second argument is a command that runs make, such as $(WHEN_IDLE).
STAGES = for target in $(1); do .ci/stage $(2) $(MAKE) --no-print-directory $$target; done

# ---- Tests ----

.PHONY: test
test: QUICK = -vet=off $(ONE_THREAD_TOOLS) -p $(AT_ONCE) -parallel $(AT_ONCE) -skip '^($(LONG))$$' $(TESTFLAGS)
test: ## run the unit tests and the smoke tests; needs only Go, make and a shell
	@echo 'Running the unit tests, and then the tests of real processes. The first run also compiles everything.'
	@go run ./test/internal/progress GOGC=300 $(QUICK) $(UNITS) then $(QUICK) -count=1 ./test/smoke
	@printf '%s\n' '' 'make test has passed. make test-full adds the linters, the race detector, the simulation, the long tests,' \
		'and the tests that need root or other programs. make tools says what it needs.'

.PHONY: test-full
test-full: tools ## run the linters, and all tests that make test leaves out; needs root, a git clone and more programs
	+@$(call STAGES,lint lint-rest check-generated)
	@$(MAKE) --no-print-directory test-slow

# Jobs run in parallel, because the end-to-end tests spend much of their time waiting. The background job has no deadlines
# on the real clock, and gets only the processor time that the others leave. A job with a log file has its output printed
# at the end, so that the jobs' lines don't mix.
JOBS := job-docker job-systemd job-browser job-servers job-units job-background
.PHONY: test-slow $(JOBS)
test-slow:
	@logs=$$(mktemp -d); trap 'cat "$$logs"/*.log; rm -rf "$$logs"' EXIT; \
		STAGE_RESULTS="$${STAGE_RESULTS:-$$logs/stages}" \
		$(MAKE) --no-print-directory -j $(words $(JOBS)) $(JOBS) LOGS="$$logs"
# The tests in containers finish before the busy jobs start. Linux may give all containers together no more processor time
# than one thread outside them, so their servers would stall for seconds. Chromium also aborts its requests when Docker
# adds a network interface.
job-browser job-servers job-units: job-docker job-systemd
job-docker:
	+@$(call STAGES,$(if $(filter %-machine,$(END_TO_END_STAGES)),test-e2e-docker))
job-systemd:
	+@exec >"$(LOGS)/systemd.log" 2>&1; $(call STAGES,test-e2e-systemd)
job-browser:
	+@export DOCKER_STAGE=; $(call STAGES,$(filter %-machine %-browser,$(END_TO_END_STAGES)))
job-servers:
	+@exec >"$(LOGS)/servers.log" 2>&1; $(call STAGES,$(filter-out %-machine %-browser,$(END_TO_END_STAGES)))
job-units:
	+@exec >"$(LOGS)/units.log" 2>&1; $(call STAGES,test-long test-machine test-race)
job-background:
	+@exec >"$(LOGS)/background.log" 2>&1; $(call STAGES,test-simulation test-race-large,$(WHEN_IDLE))

.PHONY: test-long
test-long: ## run the unit tests and smoke tests that are listed in test/long-tests.txt
	@MAKEFLAGS= $(GO_TEST) $(SLOW_TEST_FLAGS) -timeout 30m -p $(AT_ONCE) -parallel $(AT_ONCE) -run '^($(LONG))$$' $(WITH_LONG)
	@$(GO_TEST_SERVERS) -run '^($(LONG))$$' ./test/smoke

# The race detector's targets run these tests for the packages that they cover.
.PHONY: test-machine
test-machine: PACKAGES = $(filter-out $(CONCURRENT),$(WITH_MACHINE_TESTS))
test-machine:
	$(if $(PACKAGES),$(GO_TEST_SERVERS) -tags machine $(PACKAGES))

.PHONY: test-e2e
test-e2e: ## run the end-to-end tests: failures, containers, upgrades, browsers and the manual's examples; needs root
	+@$(call STAGES,$(END_TO_END_STAGES))

# The tests of test/reliability that are short enough for every change. Their containers have a private network, so they
# can run beside other tests.
.PHONY: test-e2e-systemd
test-e2e-systemd: ## follow the manual on servers with systemd: a lost server, and a free event with email; needs root
	$(GO_TEST_SERVERS) -timeout 30m -run '^(TestLostServer|TestFreeEvent)$$' ./test/reliability

# The part of test-e2e-machine that uses Docker. Compose goes first, because the other tests keep the disk busy.
.PHONY: test-e2e-docker
test-e2e-docker:
	$(GO_TEST_SERVERS) -timeout 30m -run $(call EXACTLY,$(COMPOSE_TESTS)) -skip $(call EXACTLY,$(WITHOUT)) ./test/machine
	$(GO_TEST_SERVERS) -timeout 30m -run $(call EXACTLY,$(MEMORY_LIMIT_TESTS)) -skip $(call EXACTLY,$(WITHOUT)) ./test/machine

# job-browser clears DOCKER_STAGE, because job-docker has already run it.
DOCKER_STAGE ?= test-e2e-docker
.PHONY: test-e2e-machine
test-e2e-machine: $(DOCKER_STAGE)
	$(GO_TEST_SERVERS) -timeout 30m -skip $(call EXACTLY,$(WITHOUT) $(COMPOSE_TESTS) $(MEMORY_LIMIT_TESTS)) ./test/machine

# One suite, for example make test-e2e-browser. The timeout allows for the first run, which compiles earlier releases.
test-e2e-%:
	$(GO_TEST_SERVERS) -timeout 60m -skip $(call EXACTLY,$(WITHOUT)) ./test/$*

# In virtual time, goroutines mostly hand work to each other, which costs less on one thread.
.PHONY: test-simulation
test-simulation: ## run the scenario tests and the simulation, which use virtual time
	$(GO_TEST) $(SLOW_TEST_FLAGS) -exec 'env GOMAXPROCS=1' $(IDLE_TIMEOUT) $(SIMULATION) $(SCENARIOS)

.PHONY: test-race
test-race:
	MAKEFLAGS= $(RACE) -vet=off -timeout 20m $(TESTFLAGS) -skip '$(BULKY)' $(filter-out $(LARGE_CONCURRENT),$(CONCURRENT))

# The detector makes a cluster nine times slower, so it gets only one seed of the simulation here.
.PHONY: test-race-large
test-race-large:
	$(RACE) -vet=off $(IDLE_TIMEOUT) $(TESTFLAGS) -skip '$(BULKY)' $(LARGE_CONCURRENT)
	$(RACE) -vet=off $(IDLE_TIMEOUT) $(TESTFLAGS) -run '^TestSeeds$$' $(SIMULATION) -args -seeds 1

# ---- Tests that .ci/run leaves out ----

.PHONY: race
race: ## run all unit tests, scenario tests and the simulation with the race detector
	$(RACE) -timeout 60m $(TESTFLAGS) $(UNITS) $(SCENARIOS) $(SIMULATION)

.PHONY: overlay
overlay:
	mkdir -p bin/.planted
	go run ./test/planted/overlay "$(CURDIR)/bin/.planted"

.PHONY: planted
planted: overlay ## plant each bug, and expect the tests to find it; needs root
	go test -count=1 -timeout 60m -v $(TESTFLAGS) -p 1 $(WITH_BUGS) -run Plant $(PLANTED)

.PHONY: reliability
reliability: export DEMS_RELIABILITY := full
reliability: planted ## run the exhaustive tests: all seeds, the planted bugs, timings, other databases (takes hours)
	go test -count=1 -timeout 30m $(TESTFLAGS) $(UNITS) $(SCENARIOS)
	go test -count=1 -timeout 30m -v $(TESTFLAGS) -tags machine -run TestRandomTicketCodesScan ./frontend/internal/qrsearch
	go test -count=1 -timeout 90m -v $(TESTFLAGS) -run AgainstModel ./fsm -args -order-seeds 400
	go test -count=1 -timeout 90m -v $(TESTFLAGS) $(SIMULATION) -args -seeds 1000 -many 1000
	go test -count=1 -timeout 30m -v $(TESTFLAGS) $(WITH_BUGS) -run Plant $(SIMULATION) -args -seeds 1000
	go test -count=1 -timeout 90m -v $(TESTFLAGS) -p 1 ./test/reliability ./test/smoke $(END_TO_END)
	DEMS_RELIABILITY= $(MAKE) --no-print-directory sweep LEADERS=600 FOLLOWERS=200
	DEMS_RELIABILITY= $(MAKE) --no-print-directory sweep LEADERS=60 FOLLOWERS=20 NODES=5
	go test -timeout 30m -run '^$$' -bench WorstCase -benchtime 1x ./fsm
	DEMS_RELIABILITY= $(MAKE) --no-print-directory race
	cd test/compare && go test -count=1 -timeout 30m -v $(TESTFLAGS) -p 1 ./...

# Without a package as its argument, go test prints the output immediately.
.PHONY: sweep
sweep: ## break random functions of a node, and check that sales continue: make sweep LEADERS=600 FOLLOWERS=200
	@cd test/sweep && go test -vet=off -timeout 0 -tags sweep -run '^TestSweep$$' $(TESTFLAGS) -args \
		-leaders $(LEADERS) -followers $(FOLLOWERS) -nodes $(NODES) -at-once $(PARALLEL) -seed $(or $(SEED),0) -case '$(CASE)' \
		-clients $(or $(CLIENTS),0) -source '$(abspath $(SOURCE))' $(if $(SWEEP_LOGS),-logs '$(abspath $(SWEEP_LOGS))')

.PHONY: replay
replay: ## run one seed of the simulation, and print its trace: make replay SEED=7
	go test -count=1 -v -run '^TestSeeds$$' $(TESTFLAGS) ./test/simulation -args -seed $(SEED)

.PHONY: soak
soak: ## inject random failures for SOAK (default 30m), and check all responses, memory and disk usage
	DEMS_SOAK=$(SOAK) go test -count=1 -timeout 25h -v -run '^TestSoak$$' $(TESTFLAGS) ./test/reliability

.PHONY: fuzz-short
fuzz-short: ## run every fuzz target for FUZZTIME (default 10s)
	@for package in $$(go list ./...); do \
		for target in $$(go test -list '^Fuzz' "$$package" | grep '^Fuzz' || true); do \
			echo "$$package $$target"; \
			go test -run '^$$' -fuzz "^$$target$$" -fuzztime $(FUZZTIME) "$$package"; \
		done; \
	done

.PHONY: bench
bench: ## run every benchmark
	go test -run '^$$' -bench . -benchmem ./...

.PHONY: compare
compare: ## benchmark the same bookings on a three-node etcd cluster; see test/compare/README.md
	cd test/compare && go run .

.PHONY: beside
beside: ## benchmark DEMS and etcd alternately for five rounds, and print the ratios (takes five minutes)
	cd test/compare && go run . -rounds 5

.PHONY: clean
clean: ## delete the build output and the cached test results
	rm -rf bin dist
	go clean -testcache
