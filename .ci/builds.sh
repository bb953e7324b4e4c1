# SPDX-License-Identifier: MIT
# shellcheck shell=bash
# builds.sh -- the build folders and the steps that .ci/run and .ci/test-all have in common.
#
# The folders are build-ci and build-ci-*. They stay, so a second run compiles only what has changed.
# The variable `scratch` is that of steps.sh.
# shellcheck disable=SC2154

BUILD=build-ci
# The file with the last commit up to which the whole lint and all mutants have passed.
# shellcheck disable=SC2034
PASSED=.ci/lint-and-mutants-passed
# Builds the programs that the chosen tests need, and runs none: Meson starts `true` in the place of each test.
ONLY_BUILD="meson test --wrapper true --logbase built --quiet -C"
# These builds call the compiler through this wrapper. Those on bare systems call it directly, as users do.
QUOTED=$(printf %q "$PWD/.ci/quoted-includes")
# Matches the warnings of compilers, linkers and Meson.
WARNING='(:[0-9]+|ld[.a-z]*): warning: |meson.build:[0-9:]+ (WARNING|DEPRECATION)'
# .ci/run sets this to extra test options for `make asan`.
asan_options=

quietly() {
    local log
    log=$("$@" 2>&1) || { tail -n 100 <<<"$log"; return 1; }
}

# setup FOLDER OPTION... -- configures a build folder once. -g1 gives reports their line numbers, and lld links the tests faster.
setup() {
    [ -f "$1/build.ninja" ] || CC_LD=lld quietly meson setup "$@" -Ddebug=false -Dc_args=-g1 -Dtests=enabled
}

# This build has no units. So it shows that each file compiles alone, and a mutant costs only the compilation of its file.
setup_strictly() {
    CC="$QUOTED gcc" setup $BUILD -Dwerror=true -Dunits=false
}

# A user's build continues after a warning, and a test is skipped without its package. Neither may happen here.
demand_all() {
    ! grep -E "$WARNING|^skipped: .*(no pages|not installed|is missing|needs lib)" "$scratch/counted" ||
        { echo "The README's commands must give no warning, and must install all that the tests need."; return 1; }
}

# readme_commands ARGUMENT... -- the arguments are those of scripts/bare-debian.
readme_commands() {
    local commands='make demo && make test' status=0
    local install='time $(command -v sudo) make install && tests/packages/first-steps --pages'
    counted scripts/bare-debian "$@" bash -c "$commands && $install" || status=$?
    if [ $status -eq 69 ]; then
        not_run "$(tail -n 1 "$scratch/counted"); make demo and make test run on this system instead, and make install not at all"
        [ ! -e "$scratch/clone" ] || return 0
        git clone -q . "$scratch/clone"
        status=0
        counted env -C "$scratch/clone" sh -c "$commands" || status=$?
    fi
    [ $status -eq 0 ]
    demand_all
}

# Builds the tests of `make asan`. Warnings do not fail this build, because the sanitizers' checks make gcc warn of impossible
# cases.
prepare_address_sanitizer() {
    CC="$QUOTED gcc" setup $BUILD-asan -Db_sanitize=address,undefined -Db_lundef=false -Doptimization=1
    quietly make BUILD=$BUILD asan RUN_TESTS="$ONLY_BUILD" TEST_OPTIONS="$asan_options"
}

address_sanitizer() {
    prepared address_sanitizer
    ASAN_OPTIONS=malloc_context_size=4:quarantine_size_mb=32 counted make BUILD=$BUILD asan TEST_OPTIONS="--no-rebuild $asan_options"
}

prepare_thread_sanitizer() {
    CC="$QUOTED gcc" setup $BUILD-tsan -Db_sanitize=thread -Db_lundef=false -Doptimization=1
    quietly make BUILD=$BUILD tsan RUN_TESTS="$ONLY_BUILD"
}

thread_sanitizer() {
    prepared thread_sanitizer
    counted make BUILD=$BUILD tsan TEST_OPTIONS=--no-rebuild
}

lint() {
    where_possible prepared lint || [ $? -eq 69 ]
}
