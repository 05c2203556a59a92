.DEFAULT_GOAL := help
SHELL := /bin/bash
.NOTPARALLEL:
# The Node.js that `make tools` installs.
export PATH := $(shell scripts/conda-packages.sh scripts/node path)/bin:$(PATH)

GOVULNCHECK_VERSION := v1.9.0

TEST_TAGS := slow,nightly,manual,simulation,citus,matrix
# vet needs only the types of dependencies, so they are compiled without optimization.
VET_FLAGS := -tags $(TEST_TAGS) -gcflags='all=-N -l -dwarf=false'

# Empty: Go tells the version from git.
VERSION :=
STAMP = $(if $(VERSION),-X github.com/payonce/payonce/internal/version.stamp=$(VERSION))

.PHONY: help
help: ## Show this help
	@awk -F ':.*## ' '/^[a-z-]+:.*## / { printf "  %-14s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)

.PHONY: run
run: ## Start database, PSP simulator and server, and print a curl line to try
	@scripts/run.sh

.PHONY: demo
demo: ## Compare a naive shop with the payment API, in a minute
	@scripts/run.sh demo

.PHONY: shop
shop: ## Start the FastAPI example shop with a database and the PSP simulator
	@examples/fastapi-shop/dev/run.sh

.PHONY: test
test: ## Test the guard's SQL, the payment API, the adapters and the migrations; needs only Go and PostgreSQL
	@scripts/check-go.sh
	@scripts/test.sh fast

# Flags for `make overhead`. The assignment keeps the environment from choosing a database.
OVERHEAD :=

# It builds with the flags of `make run`, to share Go's build cache. xargs splits the flags and honors their quotes, so
# that the shell never interprets a URL's & or $.
.PHONY: overhead
overhead: export OVERHEAD_FLAGS := $(value OVERHEAD)
overhead: ## Measure in a minute how much latency the guard adds here; needs only Go and PostgreSQL
	@scripts/check-go.sh
	@$(if $(findstring --database-url,$(value OVERHEAD)),,PAYONCE_DATABASE_URL= scripts/install-postgres.sh >&2)
	@echo "Building the benchmark. The first time, this takes a few minutes." >&2
	@flags=$$(xargs printf '%s\n' <<<"$$OVERHEAD_FLAGS") && set -f && IFS=$$'\n' && \
		CGO_ENABLED=0 go run -trimpath ./bench overhead $$flags

.PHONY: test-all
test-all: test test-unit test-slow test-nightly test-pooler matrix simulate test-race ## Run all tests except on Docker and Citus, and install what they need
	@scripts/test.sh other-race
	@scripts/test.sh matrix -tags matrix,nightly -run TestPreviousRelease

.PHONY: test-unit
test-unit: ## Run the other fast tests: commands, console, proxy, statements, the guard's model
	@scripts/test.sh unit

.PHONY: test-slow
test-slow: tools ## Run the slow tests: browsers, other languages, chaos, failover, upgrades
	@scripts/test.sh slow
	@scripts/test.sh slow ./tests/packages/conformance

.PHONY: test-nightly
test-nightly: tools ## Run the exhaustive tests: old framework versions, every release and PostgreSQL version
	@scripts/test.sh nightly

.PHONY: test-pooler
test-pooler: ## Run the operator's tests with the driver setting that PgBouncer needs
	@scripts/test.sh pooler

.PHONY: test-race
test-race: ## Run the fast tests of the request path with the race detector
	@scripts/test.sh race

.PHONY: test-docker
test-docker: ## Check that the tests also run against PostgreSQL in Docker
	@PAYONCE_TEST_DATABASE_URL= PAYONCE_TEST_SOURCE=docker scripts/test.sh fast ./internal/database/postgres ./internal/payments

.PHONY: test-citus
test-citus: tools ## Run the tests on a Citus cluster; needs an installed Citus (docs/scaling.md)
	@scripts/test.sh citus

.PHONY: tools
tools: ## Install what the slow tests, the linters and the benchmark need
	@scripts/install-test-needs.sh

.PHONY: matrix
matrix: tools ## Count charges and orders of every package under faults (CELLS=go/kill)
	@scripts/test.sh matrix -cells '$(value CELLS)'

.PHONY: chaos
chaos: ## Break everything for minutes and judge whether anybody paid twice (CHAOS="--seed 7 --failover synchronous")
	@scripts/install-postgres.sh
	go run ./tests/payments/chaos/run $(CHAOS)

.PHONY: simulate
simulate: ## Search simulated histories for wrong money movements (SIMULATE="-seed 7 -histories 100")
	@scripts/install-postgres.sh
	go test -tags simulation -count=1 -timeout 0 -v ./tests/payments/simulation $(if $(SIMULATE),-run $(if $(findstring -systematic,$(SIMULATE)),TestEachFaultAtEachCall,TestHistories) $(SIMULATE))

.PHONY: generate docs
generate: ## Rewrite all generated files: sql/schema.sql, docs/reference, the translations' code, the clients' SQL and versions
	@PAYONCE_GENERATE=1 scripts/test.sh fast -run '^TestGenerated' $$(scripts/find-folders.sh generated_test.go)
docs: generate

.PHONY: fmt
fmt: ## Format the Go code
	gofmt -w .

.PHONY: lint
lint: tools ## Check the sources of every language and the GitHub workflow
	@unformatted=$$(gofmt -l .); if [ -n "$$unformatted" ]; then echo "not gofmt-ed:"; echo "$$unformatted"; exit 1; fi
	@scripts/golangci-lint.sh run --build-tags $(TEST_TAGS) ./...
	@cd clients/go && ../../scripts/golangci-lint.sh run ./...
	@scripts/lint.sh
	@clients/lint.sh
	@"$$(scripts/conda-packages.sh scripts/lint)/bin/actionlint" .github/workflows/*.yml

.PHONY: vet-cross
vet-cross: ## Run go vet for macOS and Linux on arm64
	GOOS=darwin GOARCH=arm64 go vet $(VET_FLAGS) ./...
	GOOS=linux GOARCH=arm64 go vet $(VET_FLAGS) ./...

.PHONY: vuln
vuln: ## Look for known vulnerabilities in what the programs call
	@scripts/vuln.sh $(GOVULNCHECK_VERSION) ./cmd/...

.PHONY: build
build: ## Build the programs into bin/; VERSION=v1.2.3 names the release
	@STAMP="$(STAMP)" scripts/build.sh

.PHONY: dist
dist: ## Build the release archives and packages into dist/ (DIST="linux/amd64 python" for some)
	scripts/dist.sh $(DIST)

.PHONY: image
image: ## Build the container image payonce; VERSION=v1.2.3 names the release
	mkdir -p bin/image/data
	CGO_ENABLED=0 GOOS=linux go build -trimpath -ldflags "-s -w $(STAMP)" -o bin/image/ ./cmd/...
	docker build --tag payonce$(if $(VERSION),:$(VERSION)) .

.PHONY: up
up: image ## Start PostgreSQL, simulator and server in containers; docs/deploy.md goes on from there
	scripts/compose.sh up --detach --build

.PHONY: down
down: ## Remove what `make up` started, data included
	scripts/compose.sh down --volumes

.PHONY: site
site: ## Serve the manual with its search at http://127.0.0.1:4173; needs micromamba
	@scripts/site.sh serve

.PHONY: site-build
site-build: ## Build the manual's site into bin/site; a broken link is an error
	@scripts/site.sh build

.PHONY: quickstart
quickstart: tools ## Run the commands of the README and the tutorials in a clean clone
	scripts/quickstart-check.sh

.PHONY: bench
bench: tools ## Run all benchmarks, in about half an hour, and write docs/benchmarks.md
	go run ./bench run --update
	go run ./bench render

.PHONY: bench-quick
bench-quick: tools ## Run the benchmarks briefly; fails on wrong results, and on SQL that runs more instructions
	go run ./bench quick
