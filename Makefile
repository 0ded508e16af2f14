# Short names for the scripts in tools/; nothing is decided here.
.DEFAULT_GOAL := all
SUITES := $(shell sed -n 's/^make = "\(.*\)"$$/\1/p' tests/suites.toml)
.PHONY: all setup test demo format bench sim chaos build-mutants install dist packages clean $(SUITES)

# Everything that is installed, so that `sudo make install` compiles nothing as root.
all: installable

setup:
	tools/setup

# The programs, the C++ library and its packages for CMake and pkg-config, below PREFIX.
PREFIX ?= /usr/local
install: installable
	cmake --install build --prefix $(PREFIX)

# A relocatable tarball of the programs, in build/dist.
dist:
	tools/dist

# Debian packages of what `install` installs, in build/packages.
packages: installable
	tools/setup --packages
	cd build && cpack

.PHONY: installable
installable:
	tools/build release installable

test:
	tools/test

demo:
	tools/demo

# Only changed files, because versions of clang-format differ.
format:
	git diff --name-only --diff-filter=d HEAD -- '*.cc' '*.h' | xargs -r clang-format -i

$(SUITES):
	tools/test $@

bench:
	tools/bench

MINUTES ?= 10

# Seeds that nobody has run: MINUTES=n, ten without.
sim:
	tools/build release strandlog-sim
	first=$$(date +%s)000; build/strandlog-sim run --jobs $$(nproc) --minutes $(MINUTES) \
	  --seeds $$first..$${first%000}999

# Real brokers in network namespaces, as root: MINUTES=n, SEED=s.
SEED ?= 1
chaos:
	tools/test chaos --minutes $(MINUTES) --seed $(SEED)

# A build of its own, in which bugs can be switched on one at a time; each must be found. In the same
# build places that tests must reach are counted.
build-mutants:
	cmake --preset release -B build-mutants -DSTRANDLOG_MUTANTS=ON -DSTRANDLOG_WERROR=ON
	cmake --build build-mutants --target strandlog-sim sim_test

clean:
	rm -rf build build-dev build-tsan build-fuzz build-mutants build-alone build-lint \
	  build-upgrade build-arm64 build-guest build-clang
