# A thin front for CMake: what people and CI type. CMakePresets.json has the details.
#
#   make up ARGS="--nodes 5"     extra arguments for `lockstep up`; FRESH=1 begins with empty data
#   make install PREFIX=/usr DESTDIR=/tmp/package

PREFIX ?= /usr/local
DESTDIR ?=
ARGS ?=

.DELETE_ON_ERROR:
.PHONY: all help setup-build setup-test setup-lint setup-bench setup-deb build up test lint bench install deb clean

all: build

help:
	@echo 'make          build build/lockstep'
	@echo 'make up       build, then run a local cluster (ARGS=..., FRESH=1 for empty data)'
	@echo 'make test     build with tests in build-dev and run them'
	@echo 'make lint     check the format and the scripts of what has changed (ARGS=--fix formats)'
	@echo 'make bench    build and run the benchmarks (ARGS=...)'
	@echo 'make install  install (PREFIX, DESTDIR)'
	@echo 'make deb      make Debian packages in build-deb (ARGS="--pack build" takes what make has built)'
	@echo 'make clean    remove all build directories'
	@echo 'Missing Debian packages are installed when run by root, and named otherwise.'

setup-build:
	@tools/setup build

setup-test:
	@tools/setup build test

setup-lint:
	@tools/setup lint

setup-bench:
	@tools/setup build bench

setup-deb:
	@tools/setup build deb

build: setup-build
	@cmake --preset release >/dev/null
	@cmake --build --preset release

up: build
	@exec build/lockstep up $(if $(filter-out 0,$(FRESH)),--fresh) $(ARGS)

test: setup-test
	@cmake --preset dev >/dev/null
	@cmake --build --preset dev
	@ctest --preset dev -j 2 -LE 'scripts|host_real'
	@ctest --preset dev -L host_real
	@ctest --preset dev -j 2 -L scripts

lint: setup-lint
	@tools/lint $(ARGS)

bench: setup-bench build
	@exec bench/run $(ARGS)

install: build
	@DESTDIR='$(DESTDIR)' cmake --install build --prefix '$(PREFIX)'

deb: setup-deb
	@tools/deb $(ARGS)

clean:
	@rm -rf build build-*
