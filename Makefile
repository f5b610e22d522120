# A thin front for CMake: what people and CI type. CMakePresets.json has the details.
#
#   make up ARGS="--nodes 5"     extra arguments for `lockstep up`; FRESH=1 begins with empty data
#   make test-long ARGS="-R cut" extra arguments for ctest
#   make install PREFIX=/usr DESTDIR=/tmp/package

PREFIX ?= /usr/local
DESTDIR ?=
ARGS ?=
# One test more than there are processors, because tests of real servers mostly wait.
JOBS ?= $(shell echo $$(($$(nproc) + 1)))
CTEST = ctest --preset dev --no-tests=error -j $(JOBS)

.DELETE_ON_ERROR:
.PHONY: all help setup-build setup-test setup-long setup-lint setup-bench setup-deb build release program up
.PHONY: quick test test-long test-extra lint bench install deb dist clean
.PHONY: has-cmake setup-site setup-dist setup-browser verify module site

all: build

help:
	@echo 'make            build everything in build/'
	@echo 'make up         build the database alone, then run a local cluster (ARGS=..., FRESH=1 for empty data)'
	@echo 'make quick      build in build-dev, check the layout, and run the unit tests that a change affects'
	@echo 'make test       unit tests, static checks, short campaigns, the README and real failures'
	@echo 'make test-long  the long tests: lint, real clusters, searches, sanitizers, fuzzing, packages, upgrades'
	@echo 'make test-extra the variants of long tests for which CI has no time'
	@echo 'make lint       check the format and the scripts of what has changed (ARGS=--fix formats)'
	@echo 'make release    build build-release/lockstep, the optimised build (PROFILE=yes adds a profile, and takes far longer)'
	@echo 'make bench      build the release with a profile, and run the benchmarks (ARGS=...)'
	@echo 'make verify     run campaigns, model checks and runs with a rule switched off (ARGS="--scale 20")'
	@echo 'make site       write the manual and the lessons to build/site, as a site that needs no network (MkDocs, Emscripten)'
	@echo 'make install    build the release and install it (PREFIX, DESTDIR; SITE=no leaves out the site of the lessons)'
	@echo 'make deb        make Debian packages in build-deb (ARGS="--pack build-release" takes that build)'
	@echo 'make dist       make tarballs, packages and images for x86-64 and arm64 in build-dist (ARGS=--help)'
	@echo 'make clean      remove all build directories'
	@echo 'Missing Debian packages are installed when run by root, and named otherwise.'

# An older CMake cannot read the presets, and does not say why.
has-cmake:
	@cmake --list-presets >/dev/null 2>&1 || { \
		echo 'The build needs CMake 4.4 and GCC 16, which are newer than those of Debian. Install micromamba, and run:'; \
		echo '    PATH=$$(tools/setup-conda compiler):$$PATH'; exit 1; } >&2

setup-build: has-cmake
	@tools/setup build

setup-test: has-cmake
	@tools/setup build test

setup-long:
	@tools/setup long
	@tools/setup-conda

setup-lint:
	@tools/setup lint

setup-bench:
	@tools/setup build bench
	@tools/setup-conda bench

setup-site:
	@tools/setup site

setup-deb:
	@tools/setup build deb

setup-dist:
	@tools/setup dist

setup-browser:
	@tools/setup browser

build: setup-build
	@cmake --preset plain >/dev/null
	@cmake --build --preset plain

release: setup-build
	@cmake --preset release -DLOCKSTEP_PROFILE=$(if $(filter yes,$(PROFILE)),ON,OFF) >/dev/null
	@cmake --build --preset release

# All but the database is left to `make`, so that a first cluster runs sooner. PBFT and the lessons are built if the
# arguments or the environment name them, or if they were built before, since the server takes no outdated ones.
STUDIED = $(filter-out raft paxos,$(LOCKSTEP_PROTOCOL) $(patsubst --protocol=%,%,$(filter --protocol=%, \
	$(subst --protocol ,--protocol=,$(strip $(ARGS)))))) $(filter yes,$(LOCKSTEP_LAB)) $(wildcard build/lessons.so)
program: setup-build
	@cmake --preset plain >/dev/null
	@cmake --build --preset plain --target lockstep $(if $(strip $(STUDIED)),lessons)

up: program
	@exec build/lockstep up $(if $(filter-out 0,$(FRESH)),--fresh) $(ARGS)

# Ninja configures again by itself after any other change.
build-dev/build.ninja: CMakePresets.json | setup-test
	@cmake --preset dev >/dev/null && touch $@

quick: build-dev/build.ninja
	@tools/quick build-dev

test: build-dev/build.ninja
	@cmake --build --preset dev
	@$(CTEST) -LE long $(ARGS)
	@$(if $(ARGS),,tools/quick --all-passed build-dev)

test-long: build-dev/build.ninja setup-long
	@cmake --build --preset dev
	@$(CTEST) -L long -LE extra $(ARGS)

test-extra: build-dev/build.ninja setup-long
	@tools/setup arm64
	@cmake --build --preset dev
	@$(CTEST) -L extra $(ARGS)

lint: setup-lint
	@tools/lint $(ARGS)

bench: PROFILE ?= yes
bench: setup-bench release
	@exec bench/run $(ARGS)

verify: build-dev/build.ninja
	@cmake --build --preset dev
	@exec tools/verify $(ARGS)

# MkDocs empties the folder, so the lessons come second.
site: build module setup-site
	@mkdocs build
	@build/lockstep lessons --html build/site/lessons --module build-browser/laboratory.js

module: setup-browser
	@cmake --preset browser >/dev/null
	@cmake --build --preset browser

# The laboratory for browsers is installed only if it has been built before, and is then brought up to date.
MODULE = $(wildcard build-browser/laboratory.js)
install: release $(if $(MODULE),module)
	@$(if $(MODULE),cp $(MODULE) build-release/,rm -f build-release/laboratory.js)
	@DESTDIR='$(DESTDIR)' cmake --install build-release --prefix '$(PREFIX)'
	@$(if $(filter no,$(SITE)),,DESTDIR='$(DESTDIR)' cmake --install build-release --prefix '$(PREFIX)' --component site)

deb: setup-deb
	@tools/deb $(ARGS)

dist: setup-dist
	@exec tools/dist $(ARGS)

clean:
	@rm -rf build build-*
