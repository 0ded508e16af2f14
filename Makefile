# Short names for the scripts in tools/; nothing is decided here.
.DEFAULT_GOAL := all
.PHONY: all setup test demo test-asan test-tsan format tidy lint accept bench fuzz sim chaos \
  upgrade-test test-arm64 test-compat test-deploy \
  build-mutants marks mutants install dist packages test-packages clean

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

# They are installed on a bare Debian of this release, as root.
test-packages: packages
	tests/packages/run

.PHONY: installable
installable:
	tools/build release installable

test:
	tools/test

demo:
	tools/demo

test-asan:
	tools/test dev

test-tsan:
	tools/test tsan

# Only changed files, because versions of clang-format differ.
format:
	git diff --name-only --diff-filter=d HEAD -- '*.cc' '*.h' | xargs -r clang-format -i

tidy:
	tests/tidy/run

accept bench fuzz lint upgrade-test test-arm64 test-compat test-deploy:
	tools/$@

MINUTES ?= 10

# Seeds that nobody has run: MINUTES=n, ten without.
sim:
	tools/build release strandlog-sim
	first=$$(date +%s)000; build/strandlog-sim run --jobs $$(nproc) --minutes $(MINUTES) \
	  --seeds $$first..$${first%000}999

# Real brokers in network namespaces, as root: MINUTES=n, SEED=s.
SEED ?= 1
chaos:
	tools/chaos --minutes $(MINUTES) --seed $(SEED)

# A build of its own, in which bugs can be switched on one at a time; each must be found. In the same
# build places that tests must reach are counted.
build-mutants:
	cmake --preset release -B build-mutants -DSTRANDLOG_MUTANTS=ON -DSTRANDLOG_WERROR=ON
	cmake --build build-mutants --target strandlog-sim sim_test

marks: build-mutants
	build-mutants/strandlog-sim run --marks --jobs $$(nproc) --seeds 1..200

mutants: build-mutants
	build-mutants/sim_test
	python3 tests/sim/shrink_test.py build-mutants/strandlog-sim
	build-mutants/strandlog-sim mutants --jobs $$(nproc) --seeds 1..5000
	tests/mutants/run

clean:
	rm -rf build build-dev build-tsan build-fuzz build-mutants build-alone build-lint \
	  build-upgrade build-arm64 build-guest build-clang
