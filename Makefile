# The commands for people. `make` alone lists them.

SHELL := /bin/sh
.SHELLFLAGS := -eu -c
.DEFAULT_GOAL := help

STATICCHECK := honnef.co/go/tools/cmd/staticcheck@v0.8.2
LINT = $(GO) vet $(1); "$(CURDIR)/bin/lint/staticcheck" $(1)
# The folder with the programs for the package of make deb, which gets the package, too.
PROGRAMS := bin
# The systems that make dist builds for, and the folder that gets its files.
TARGETS := linux_amd64 linux_arm64 darwin_amd64 darwin_arm64
DIST := dist
NATIVE = $(shell go env GOHOSTOS)_$(shell go env GOHOSTARCH)
# The contact that packages name. The project has no address, so a publisher gives one.
MAINTAINER := The DEMS authors <dems@dems.invalid>
PACK = $(GO) run ./packaging/internal/pack -maintainer "$(MAINTAINER)"
# The folder of a test decides where it runs: docs/internals/testing.md. .ci/run fails if a test runs nowhere.
#
# The folders with real processes that make test-full runs.
ROOMS := $(addprefix dems/test/,faults machine release browser manual)
# The folders whose clusters run in virtual time. Their tests may get no processor for minutes.
STORIES := $(addprefix dems/test/,lifecycle health feed boxoffice)
SIMULATION := dems/test/simulation
# All other packages have unit and property tests.
UNITS = $(filter-out dems/test/smoke dems/test/reliability $(ROOMS) $(STORIES) $(SIMULATION),$(TESTED))
TESTED = $(shell go list -e -find -tags machine -f '{{if or .TestGoFiles .XTestGoFiles}}{{.ImportPath}}{{end}}' ./...)
# The packages with a Go file that matches a regular expression.
MATCHING = $(patsubst .%/,dems%,$(dir $(shell grep -rlE --include='*.go' $(1) .)))
# The units that need the race detector, because their code or their tests start goroutines or share data with some.
CONCURRENT = $(filter $(call MATCHING, \
	'^[[:space:]]*go [a-z]|"sync(/atomic)?"|/(errgroup|synctest|httptest|testcluster|fakecluster)"$$'),$(UNITS))
# The largest of those. Like the stories, their tests must have no deadline on the real clock.
PATIENT := dems/fsm dems/frontend dems/node
# The tests of the units and of test/smoke that make test leaves to make test-full, and the units that have some.
LONG = $(subst $() ,|,$(shell grep '^Test' test/long-tests.txt))
WITH_LONG = $(filter $(call MATCHING,'^func ($(LONG))[^[:alnum:]]'),$(UNITS))
# The names of tests that are long because of their data, not their goroutines. The detector sees them only in make race.
BULKY := AgainstModel|InBulk
# Tests of real processes that make test-full shall leave out: make test-full WITHOUT='TestCompose TestComposeDrill'.
WITHOUT :=
# The flags that compile the planted bugs into the product (test/planted), and the packages with tests that need them.
WITH_BUGS = -tags planted -overlay bin/.planted/overlay.json
PLANTED = $(sort $(dir $(shell grep -rlxE --include='*_test.go' '//go:build (linux && )?planted' .)))
# One way to compile, so that linters and tests share what is compiled. The race detector needs cgo.
export CGO_ENABLED := 0
export GOFLAGS += -trimpath
# DWARF takes an eighth of the compiler's time, and only debuggers read it.
lint lint-rest test test-full race: GOFLAGS += -gcflags=all=-dwarf=false -ldflags=-w
test test-full race: export TMPDIR := $(or $(TMPDIR),$(shell sh .ci/tmpdir))
# These targets give the property tests few cases, and the same ones every time. make reliability draws new ones.
test test-full race: export RAPID_CHECKS ?= 30
test test-full race: export RAPID_SEED ?= 1
# Compiler, linters and tests trade memory for time. The tests of real processes do not: servers run as they ship.
GO := GOGC=300 go
# By default, the race detector sleeps for a second when a program ends. Under it, a larger heap costs more time than it saves.
RACE := CGO_ENABLED=1 GORACE=atexit_sleep_ms=0 $(GO) test -race -tags machine -exec 'env CGO_ENABLED=0 GOGC=100'
# Runs a command on the processor time that nothing else wants.
WHEN_IDLE = nice -n 19 $(shell chrt --idle 0 true 2>/dev/null && echo chrt --idle 0)
# Many tests wait more than they compute, so two run at once for each processor.
AT_ONCE = $(shell echo $$((2 * $$(getconf _NPROCESSORS_ONLN 2>/dev/null || echo 2))))
FUZZTIME := 10s
SOAK := 30m
# More flags for go test, for example TESTFLAGS=-v.
TESTFLAGS :=
# The name of the container image, for docker-compose.yml, too.
export DEMS_IMAGE ?= dems
# The CA roots that the image gets: this machine's (Debian, Fedora, SUSE, macOS).
CA_ROOTS ?= $(firstword $(wildcard /etc/ssl/certs/ca-certificates.crt /etc/pki/tls/certs/ca-bundle.crt \
	/etc/ssl/ca-bundle.pem /etc/ssl/cert.pem))
COMPOSE = $(shell if docker compose version >/dev/null 2>&1; then echo docker compose; else echo docker-compose; fi)
# The key that signs tokens is in a volume that only this service sees.
TOKEN = $(COMPOSE) run --rm -T pki pki token --authority-dir /authority

.PHONY: help
help: ## print this list
	@grep -hE '^[a-z-]+:.*## ' $(MAKEFILE_LIST) | awk -F ':.*## ' '{printf "make %-12s %s\n", $$1, $$2}'

.PHONY: build
build: ## build bin/demsd and bin/demsctl
	go build -buildvcs=auto -o bin/ ./cmd/...

.PHONY: deb
deb: GOFLAGS += -ldflags=-s
deb: build ## a Debian package in bin/, with units for systemd
	$(PACK) -programs $(PROGRAMS) -to $(PROGRAMS)

# The flags do not come from the environment, so that everybody gets the same bytes. The programs for this machine give
# the help and the version.
.PHONY: dist
dist: GOFLAGS := -trimpath -gcflags=all=-dwarf=false
dist: ## the files to download, in dist/: Debian packages, archives for Linux and macOS, checksums
	for target in $(sort $(TARGETS) $(NATIVE)); do \
		GOOS=$${target%_*} GOARCH=$${target#*_} GOAMD64=v1 GOARM64=v8.0 \
		$(GO) build -buildvcs=auto -ldflags '-s -w' -o bin/dist/$$target/ ./cmd/...; \
	done
	$(PACK) -programs bin/dist/$(NATIVE) -to "$(DIST)" $(addprefix bin/dist/,$(TARGETS))

# The programs are compiled here and not in a container, so that no registry is needed, and as for bin/, so that nothing is
# compiled twice. Owner and mode of the folders under volumes are those that the volumes get which are mounted over them.
.PHONY: image
image: ## the container image dems, from programs compiled on this machine
	@rm -rf bin/image/volumes
	GOOS=linux go build -buildvcs=auto -ldflags "-s -w" -o bin/image/programs/ ./cmd/...
	@mkdir -p -m 700 $(addprefix bin/image/volumes/,authority data pki $(addprefix servers/,n1 n2 n3 n4 n5 n6 n7 n8 n9 fe1 fe2))
	@chmod 755 bin/image/programs/*
	install -m 644 "$(or $(CA_ROOTS),$(error no CA roots found: install ca-certificates, or name a PEM file in CA_ROOTS))" \
		bin/image/ca-certificates.crt
	docker build --quiet --tag $(DEMS_IMAGE) --file packaging/Dockerfile.prebuilt bin/image

.PHONY: up
up: image build ## a cluster in containers, see docs/operating/containers.md; returns once it is ready
	$(COMPOSE) up -d
	$(COMPOSE) exec -T fe1 demsd health frontend --wait 1m
	@sh packaging/next-steps.sh "http://$$($(COMPOSE) port fe1 8080)"

.PHONY: token
WHO := --operator $(or $(USER),operator)
token: ## an operator's token for that cluster, or a user's: make token WHO='--user MTLC0001'
	@$(TOKEN) $(WHO)

.PHONY: down
down: ## stop that cluster; its data stays in volumes
	$(COMPOSE) --profile second --profile n4 --profile n5 down

.PHONY: drill
DRILL := leader-kill --rounds 3
drill: build ## a drill in containers of its own, which it removes afterwards: make drill DRILL='all --rounds 1'
	$(MAKE) --no-print-directory image DEMS_IMAGE=$(DEMS_IMAGE)-drill
	DEMS_IMAGE=$(DEMS_IMAGE)-drill COMPOSE='$(COMPOSE)' sh packaging/drill.sh $(DRILL)

.PHONY: tools
tools: ## check that the programs for make test-full are there, and say what to install
	@.ci/tools

# Only Debian's own Node.js finds Debian's modules without NODE_PATH. ESLint's default format needs node-chalk, which may be absent.
.PHONY: lint
lint: ## formatting, go vet, staticcheck; tsc and ESLint for the console
	@unformatted=$$(gofmt -l .); if [ -n "$$unformatted" ]; then echo "not formatted, run gofmt -w on:"; echo "$$unformatted"; exit 1; fi
	$(GO) vet -tags planted,machine ./...
	$(GO) run $(STATICCHECK) -tags planted,machine ./...
	tsc -p frontend/console
	NODE_PATH=/usr/share/nodejs eslint --format unix frontend/console

# This compiles much that no test needs, etcd for example, so make lint does without it.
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

# Real processes are not part of a test's binary, so a cached result says nothing (-count=1).
# lint does what -vet=off leaves out. Enough compilers and linkers run at once, and each needs less time with one thread.
.PHONY: test
test: QUICK = -vet=off -toolexec 'env GOMAXPROCS=1' -p $(AT_ONCE) -parallel $(AT_ONCE) -skip '^($(LONG))$$' $(TESTFLAGS)
test: ## unit and property tests, and the main tests of real processes; needs only Go, make and a shell
	@echo 'Running the unit tests, and then the tests of real processes. The first run also compiles everything.'
	@go run ./test/internal/progress GOGC=300 $(QUICK) $(UNITS) then $(QUICK) -count=1 ./test/smoke
	@printf '%s\n' '' 'make test has passed. make test-full adds the linters, the race detector, the simulation, the long tests,' \
		'and the tests that need root or other programs. make tools says what it needs.'

# Two parts run side by side. The output of the second is kept until both have ended, so that their lines do not mix.
.PHONY: test-full
test-full: tools ## the linters, and every behaviour that make test leaves out; needs root, a git clone and more programs
	@log=$$(mktemp); trap 'cat "$$log"; rm -f "$$log"' EXIT; \
		$(MAKE) --no-print-directory -j 2 in-real-time meanwhile MEANWHILE_LOG="$$log"

# These tests have deadlines, so their folders run one after the other. Some call make, which must not look for the
# jobs of this one.
.PHONY: in-real-time
in-real-time:
	@echo 'go test: the tests in test/long-tests.txt'
	@MAKEFLAGS= $(GO) test -vet=off -p $(AT_ONCE) -parallel $(AT_ONCE) $(TESTFLAGS) -run '^($(LONG))$$' $(WITH_LONG)
	@MAKEFLAGS= go test -vet=off -count=1 -parallel $(AT_ONCE) $(TESTFLAGS) -run '^($(LONG))$$' ./test/smoke
	MAKEFLAGS= go test -vet=off -count=1 -timeout 30m -p 1 -parallel $(AT_ONCE) $(TESTFLAGS) \
		-skip '^($(subst $() ,|,$(strip $(WITHOUT))))$$' $(ROOMS)
	MAKEFLAGS= $(RACE) -vet=off -timeout 10m $(TESTFLAGS) -skip '$(BULKY)' $(filter-out $(PATIENT),$(CONCURRENT))

.PHONY: meanwhile
meanwhile:
	@$(WHEN_IDLE) $(MAKE) --no-print-directory at-any-speed >"$(MEANWHILE_LOG)" 2>&1

# Nothing here depends on the real clock, except for the timeouts, which allow for waiting until in-real-time has ended.
# The first step compiles for the race detector, before in-real-time needs that. The detector makes a cluster nine times
# slower, so it sees two seeds here, and the stories in make race.
.PHONY: at-any-speed
at-any-speed:
	CGO_ENABLED=1 $(GO) list -race -tags machine -test -export $(CONCURRENT) >/dev/null
	$(MAKE) --no-print-directory lint lint-rest
	$(GO) test -vet=off -timeout 60m $(TESTFLAGS) $(SIMULATION) $(STORIES)
	$(RACE) -vet=off -timeout 60m $(TESTFLAGS) -skip '$(BULKY)' $(PATIENT)
	$(RACE) -vet=off -timeout 60m $(TESTFLAGS) -run '^TestSeeds$$' $(SIMULATION) -args -seeds 2

.PHONY: reference
reference: ## write openapi.json and docs/reference again, from the tables and the programs
	go test -count=1 -run '^TestOpenAPIIsGenerated$$' ./frontend/rest -args -update
	go test -count=1 -run '^TestReference$$' ./test/manual -args -update

.PHONY: bundle
bundle: GOFLAGS += -gcflags=all=-dwarf=false -ldflags=-w
bundle: ## bundle the console again, after a change in frontend/console; needs only Go
	go run ./frontend/console/internal/bundler frontend/console frontend/internal/assets/bundle

.PHONY: screenshot
screenshot: ## take the pictures of the README and the manual again (needs chromium and pngquant)
	DEMS_SCREENSHOT=$(CURDIR)/docs go test -count=1 -run '^TestConsole(BehindProxy)?$$/^(guide|operator)$$' ./test/browser
	pngquant --force --ext .png --nofs --strip 64 docs/*.png docs/box-office/*.png

.PHONY: race
race: ## the tests with the race detector, without lint and without real processes
	$(RACE) -timeout 60m $(TESTFLAGS) $(UNITS) $(STORIES) $(SIMULATION)

.PHONY: overlay
overlay:
	mkdir -p bin/.planted
	go run ./test/planted/overlay "$(CURDIR)/bin/.planted"

.PHONY: planted
planted: overlay ## plant each bug, and expect the tests to find it; needs root
	go test -count=1 -timeout 60m -v $(TESTFLAGS) -p 1 $(WITH_BUGS) -run Plant $(PLANTED)

.PHONY: reliability
reliability: export DEMS_RELIABILITY := full
reliability: planted ## repetition and statistics: all seeds, the planted bugs, the limits on time, the peers (takes hours)
	go test -count=1 -timeout 30m $(TESTFLAGS) $(UNITS) $(STORIES)
	go test -count=1 -timeout 90m -v $(TESTFLAGS) -run AgainstModel ./fsm -args -order-seeds 400
	go test -count=1 -timeout 90m -v $(TESTFLAGS) $(SIMULATION) -args -seeds 1000 -many 1000
	go test -count=1 -timeout 30m -v $(TESTFLAGS) $(WITH_BUGS) -run Plant $(SIMULATION) -args -seeds 1000
	go test -count=1 -timeout 90m -v $(TESTFLAGS) -p 1 ./test/reliability ./test/smoke $(ROOMS)
	go test -timeout 30m -run '^$$' -bench WorstCase -benchtime 1x ./fsm
	DEMS_RELIABILITY= $(MAKE) --no-print-directory race
	cd test/compare && go test -count=1 -timeout 30m -v $(TESTFLAGS) -p 1 ./...

.PHONY: replay
replay: ## play one seed of the simulation with its whole trace: make replay SEED=7
	go test -count=1 -v -run '^TestSeeds$$' $(TESTFLAGS) ./test/simulation -args -seed $(SEED)

.PHONY: soak
soak: ## random failures for SOAK (default 30m): every answer checked, memory and disk watched
	DEMS_SOAK=$(SOAK) go test -count=1 -timeout 25h -v -run '^TestSoak$$' $(TESTFLAGS) ./test/reliability

.PHONY: fuzz-short
fuzz-short: ## every fuzz target for FUZZTIME (default 10s)
	@for package in $$(go list ./...); do \
		for target in $$(go test -list '^Fuzz' "$$package" | grep '^Fuzz' || true); do \
			echo "$$package $$target"; \
			go test -run '^$$' -fuzz "^$$target$$" -fuzztime $(FUZZTIME) "$$package"; \
		done; \
	done

.PHONY: bench
bench: ## every benchmark
	go test -run '^$$' -bench . -benchmem ./...

.PHONY: compare
compare: ## the same bookings in a three-node etcd, see test/compare/README.md
	cd test/compare && go run .

.PHONY: beside
beside: ## DEMS and etcd in turn, five rounds, with ratios (takes five minutes)
	cd test/compare && go run . -rounds 5

.PHONY: clean
clean: ## remove what was built
	rm -rf bin dist
	go clean -testcache
