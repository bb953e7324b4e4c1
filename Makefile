# SPDX-License-Identifier: MIT
# The commands a person types; Meson and Ninja do the work. `make demo` and `make test` need a Debian
# machine with the README's three tools: scripts/install-deps installs what is missing, and says what and why.
BUILD ?= build
PREFIX ?= /usr/local
DESTDIR ?=
# Options of Meson for a new build folder of `make`, `make demo`, `make test` or `make install`.
MESON_OPTIONS ?=
# Whether `make install` and `make deb` include the lab and the console: auto (if they can be built), yes or no.
export PAGES ?= auto
# Whether `make deb`, `make dist` and `make bench` optimise with a profile, which takes twice as long: yes or no.
export PGO ?= yes
# The length of `make soak`, such as 8h, and further options of `decree sim`. Without TIME it runs until Ctrl-C.
# For `make fuzz` it is the time of each fuzzer, one minute by default.
# An environment's TIME is the format of time(1), so only the command line sets it.
TIME =
SIM_OPTIONS ?=
# Further options of `meson test` for `make test`, `make asan` and `make tsan`, such as the names of tests.
TEST_OPTIONS =
# The steps that `make test-all` runs, such as STEPS=lint. The default is all of them.
STEPS =
# The fuzzers that `make fuzz` runs, such as FUZZER=wire.
FUZZERS = $(patsubst tests/fuzz/fuzz_%.c,%,$(wildcard tests/fuzz/fuzz_*.c))
FUZZER = $(FUZZERS)
# Their compiler.
CLANG = clang-22
# What `make install` installs. Asserts stay on.
OPTIMISED = -Doptimization=2 -Ddebug=false
# What is measured: optimised as a whole, as the packages are.
RELEASE = $(OPTIMISED) -Db_lto=true
# The checks are most of the code: with -O2 they take a minute longer to compile, and the tests save half of that.
ASAN = -Db_sanitize=address,undefined -Db_lundef=false -Doptimization=1
FUZZ = $(ASAN) -Ddebug=false -Dtests=enabled -Dc_args="-g1 -fsanitize=fuzzer-no-link -fno-sanitize-recover=all"
# Debian's linker and pkg-config search lib/<architecture>. Meson knows this folder only if dpkg-dev is installed.
# The shell asks the compiler: make would do it before the recipe has installed one.
libdir = $$($(CC) -print-multiarch 2>/dev/null | sed -n 's,^.,--libdir=lib/&,p')
# A shell leaves the ~ in PREFIX=~/decree as it is, unless it is bash.
override PREFIX := $(patsubst ~/%,$(HOME)/%,$(PREFIX))
# Meson would take a relative DESTDIR from the build folder.
staging = DESTDIR="$(if $(DESTDIR),$(shell realpath -ms "$(DESTDIR)"))"
# The build without units, for the tools that need an object or a command for each file.
APART = $(BUILD)-apart
# What runs the tests of a build folder.
RUN_TESTS = scripts/run-tests

# check_rights(target): ends before anything is built if the user may not write to the folder.
define check_rights
@folder="$(DESTDIR)$(PREFIX)"; while [ ! -e "$$folder" ]; do folder=$$(dirname "$$folder"); done; \
test -w "$$folder" || { echo "You may not write to $$folder: run sudo make $(strip $(1) $(MAKEOVERRIDES))"; exit 1; }
endef

# Files that root has built belong to the owner of the sources, also after a failure or Ctrl-C.
give_to_owner = if [ "$$(id -u)" = 0 ] && [ -e $(BUILD)-install ]; then chown -R --reference=. $(BUILD)-install; fi

# MESON_OPTIONS may name the pages itself, or leave out the program that holds them.
options_decide_pages = $(filter -Dpages=% -Dprogram=disabled,$(MESON_OPTIONS))
installed_pages = $(BUILD)-install/web/ui

# Builds what `make install` installs. `make test` builds the tests.
all: $(BUILD)/build.ninja
	ninja -C $(BUILD) installed

demo:
	scripts/install-deps build
	$(MAKE) $(BUILD)/build.ninja
	ninja -C $(BUILD) decree
	$(BUILD)/decree demo

lab:
	scripts/install-deps build node
	web/ui/install-modules
	scripts/install-deps lab
	$(MAKE) $(BUILD)/build.ninja
	ninja -C $(BUILD) build.ninja
	meson configure $(BUILD) -Dpages=build
	ninja -C $(BUILD) decree
	@printf '%s\n' "" "decree now has the lab and the console:" \
		"  $(BUILD)/decree lab      opens the lab in your browser" \
		"  $(BUILD)/decree serve    starts a store, with its console at http://127.0.0.1:2379/console" \
		"The folder $(BUILD)/web/ui/lab holds the lab for any static web server."

# Without Node.js 26 or the npm registry, the results list the tests of the pages as skipped. Many of these tests mostly wait, so more of them run
# at a time than elsewhere.
test:
	scripts/install-deps build test lab browser
	$(MAKE) $(BUILD)/build.ninja
	ninja -C $(BUILD) build.ninja
	meson configure $(BUILD) -Dtests=enabled -Dpages=$$(web/ui/install-modules >&2 && echo build || echo none)
	MESON_TESTTHREADS=$${MESON_TESTTHREADS:-$$(($$(nproc) + 7))} \
	LEFT_OUT=$(if $(TEST_OPTIONS),no,yes) $(RUN_TESTS) $(BUILD) --no-suite thorough $(TEST_OPTIONS)

test-all:
	.ci/test-all $(STEPS)

slow:
	scripts/install-deps build test thorough slow
	$(MAKE) $(BUILD)/build.ninja
	ninja -C $(BUILD) build.ninja
	meson configure $(BUILD) -Dtests=enabled
	ninja -C $(BUILD)
	tests/clients/kubernetes_fetch $(BUILD)/kubernetes
	tests/clients/patroni_fetch $(BUILD)/patroni
	tests/clients/seaweedfs_fetch $(BUILD)/seaweedfs
	meson test -C $(BUILD) --print-errorlogs --suite slow; status=$$?; scripts/test-results $(BUILD); exit $$status

# The model within its larger bounds, and many runs of the simulator against it: docs/internals/model.md.
model:
	scripts/install-deps build test thorough
	$(MAKE) $(APART)/build.ninja
	ninja -C $(APART) tests/model/trace tests/sim/simulate
	python3 tests/model/search.py --large
	python3 tests/model/replay.py $(APART) --seeds 1..300 --wipe 0 --damage 0 --old-copy 0
	python3 tests/model/test_replay.py $(APART) . --all

# Random small bugs measure the tests: docs/internals/tests.md. MUTATION_OPTIONS=--help lists the options.
mutation:
	scripts/install-deps build test thorough
	python3 -B tests/mutation/run.py --folder $(BUILD)-mutation $(MUTATION_OPTIONS)

# Other processors, and musl: docs/embedding/linking.md.
cross: CROSS ?= powerpc aarch64 armhf s390x musl
cross: CROSS_GROUP = cross
cross-quick: CROSS ?= --seeds 2 powerpc
cross cross-quick:
	scripts/install-deps build cross-quick $(CROSS_GROUP)
	$(MAKE) $(APART)/build.ninja
	tests/cross/run.py --build $(APART) --cache $(BUILD)-cross $(CROSS)

asan:
	scripts/install-deps build test
	test -f $(BUILD)-asan/build.ninja || meson setup $(BUILD)-asan $(ASAN)
	UBSAN_OPTIONS=halt_on_error=1:print_stacktrace=1 $(RUN_TESTS) $(BUILD)-asan --timeout-multiplier 4 --no-suite bench --no-suite e2e --no-suite go --no-suite mutants --no-suite tidy --no-suite ui --no-suite unsanitized $(TEST_OPTIONS)

# Each test gets a processor. With less, its nodes miss their heartbeats under this sanitizer, and spend their time on elections.
tsan:
	scripts/install-deps build test
	test -f $(BUILD)-tsan/build.ninja || meson setup $(BUILD)-tsan -Db_sanitize=thread -Db_lundef=false
	MESON_TESTTHREADS=$${MESON_TESTTHREADS:-$$(nproc)} \
	TSAN_OPTIONS=suppressions=$(CURDIR)/tests/tsan.supp $(RUN_TESTS) $(BUILD)-tsan --suite threads --timeout-multiplier 4 $(TEST_OPTIONS)

fuzz: fuzz-setup
	ninja -C $(BUILD)-fuzz $(FUZZER:%=tests/fuzz/fuzz_%)
	tests/fuzz/run --time $(or $(TIME),1m) $(FUZZER:%=$(BUILD)-fuzz/tests/fuzz/fuzz_%)

fuzz-setup:
	$(if $(filter-out $(FUZZERS),$(FUZZER)),$(error There is no fuzzer $(filter-out $(FUZZERS),$(FUZZER)); there are: $(FUZZERS)))
	scripts/install-deps build fuzz
	test -f $(BUILD)-fuzz/build.ninja || CC="$(CLANG)" CC_LD=lld meson setup $(BUILD)-fuzz $(FUZZ) $(MESON_OPTIONS)

# To set up an older build folder again finds a libraft that was installed since.
# BENCH_OPTIONS are those of bench/run, such as --all or --dir /mnt/ssd.
bench:
	scripts/install-deps build bench
	meson setup $$(test ! -f $(BUILD)-release/build.ninja || echo --reconfigure) $(BUILD)-release $(RELEASE) >/dev/null
	scripts/profile-build $(BUILD)-release
	ninja -C $(BUILD)-release decree benchmarks
	bench/run --build $(BUILD)-release --csv $(BUILD)-release/bench.csv $(BENCH_OPTIONS)

soak:
	scripts/install-deps build
	test -f $(BUILD)-release/build.ninja || meson setup $(BUILD)-release $(RELEASE) $(MESON_OPTIONS)
	ninja -C $(BUILD)-release decree
	exec $(BUILD)-release/decree sim $(if $(TIME),--for $(TIME),--forever) $(SIM_OPTIONS)

# The long checks of a release: docs/internals/tests.md. PARTS names some of them. Their state is in build-release-checks.
# That name does not depend on BUILD, so that no pattern of `make clean` matches it.
.PHONY: release-checks
release-checks:
	scripts/install-deps build test
	test -f $(BUILD)-release/build.ninja || meson setup $(BUILD)-release $(RELEASE) $(MESON_OPTIONS)
	exec python3 -B tests/release/run.py --build $(BUILD)-release $(PARTS)

# The share of the lines that plain seeds of `decree sim --etcd` enter.
sim-coverage: SEEDS ?= 1..300
sim-coverage:
	scripts/install-deps build test
	$(MAKE) $(APART)/build.ninja
	scripts/sim-coverage $(APART) --seeds $(SEEDS)

install:
	$(call check_rights,install)
	scripts/install-deps build
	@trap '$(give_to_owner)' EXIT; trap 'exit 130' HUP INT TERM; \
	PYTHONDONTWRITEBYTECODE=1 $(MAKE) --no-print-directory install-steps

install-steps:
	test -f $(BUILD)-install/build.ninja || meson setup $(BUILD)-install $(OPTIMISED) $(MESON_OPTIONS)
	ninja -C $(BUILD)-install build.ninja
	$(if $(options_decide_pages),,pages=$$(scripts/build-pages $(installed_pages)) &&) \
	meson configure $(BUILD)-install --prefix="$(PREFIX)" $(libdir) $(if $(options_decide_pages),,-Dpages="$$pages")
	ninja -C $(BUILD)-install installed
	$(staging) meson install -C $(BUILD)-install --no-rebuild
	@$(staging) PREFIX="$(PREFIX)" scripts/installed record $(BUILD)-install/meson-logs/install-log.txt
	$(if $(options_decide_pages),,@test ! -e $(installed_pages)/left-out || cat $(installed_pages)/left-out)

uninstall:
	$(call check_rights,uninstall)
	@$(staging) PREFIX="$(PREFIX)" scripts/installed remove

deb:
	scripts/install-deps build deb
	scripts/make-deb $(BUILD)-deb

dist:
	scripts/install-deps build deb dist
	scripts/make-dist $(BUILD)-dist

# The packages and the container file, on each supported release of Debian. It needs root.
deb-check:
	scripts/bare-debian bookworm tests/packages/check
	scripts/bare-debian trixie tests/packages/check

# Real file systems, limits, systemd and a kubelet, under Debian's kernel in a guest. SCENES names some of the scenes, and
# PACKAGES a folder with packages that were built before.
guest:
	scripts/install-deps build
	@set -f; python3 -B tests/guest/run.py --folder $(BUILD)-guest --list $(SCENES)
ifeq ($(filter --list,$(SCENES)),)
	scripts/install-deps guest
	$(if $(PACKAGES),,$(MAKE) deb)
	set -f; python3 -B tests/guest/run.py --folder $(BUILD)-guest --packages "$(or $(PACKAGES),.)" $(SCENES)
endif

lint:
	scripts/install-deps build lint node
	BUILD=$(BUILD) scripts/lint

format:
	scripts/install-deps lint node
	scripts/format

clean:
	rm -rf $(BUILD) $(APART) $(BUILD)-lint $(BUILD)-asan $(BUILD)-tsan $(BUILD)-fuzz $(BUILD)-install $(BUILD)-release $(BUILD)-deb $(BUILD)-dist $(BUILD)-cross $(BUILD)-mutation $(BUILD)-guest
	rm -rf build-ci build-ci-*
	rm -f decree_*.deb libdecree*.deb python3-decree_*.deb

# Line numbers are enough for backtraces, and the rest of the debug information takes a fifth of a build.
$(BUILD)/build.ninja:
	CFLAGS="-g1 $(CFLAGS)" meson setup $(BUILD) -Ddebug=false -Dquick=true --prefix="$(PREFIX)" $(MESON_OPTIONS) || { scripts/install-deps --missing build; exit 1; }

$(APART)/build.ninja:
	meson setup $(APART) -Ddebug=false -Dc_args=-g1 -Dunits=false -Dtests=enabled $(MESON_OPTIONS)

.PHONY: all demo lab test test-all slow model mutation cross cross-quick asan tsan fuzz fuzz-setup bench soak sim-coverage install install-steps uninstall deb dist deb-check guest lint format clean
