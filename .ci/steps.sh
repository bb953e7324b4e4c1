# SPDX-License-Identifier: MIT
# shellcheck shell=bash
# steps.sh -- runs the steps of .ci/run and .ci/test-all, and sums up their results.
#
# A step is a function. A failed step does not end the run, so one run shows all that is wrong. If the step NAME has a function
# prepare_NAME, that runs beforehand in the background, at the lowest priority, and so uses the time in which tests wait.

scratch=$(mktemp -d)
failed_steps=()
background=
trap '[ -z "$background" ] || kill -- "-$background" 2>/dev/null || true; rm -rf "$scratch"' EXIT
touch "$scratch"/{failures,not_run,results}

idle_seconds() {
    awk -v ticks="$(getconf CLK_TCK)" -v processors="$(nproc)" '$1 == "cpu" { print int(($5 + $6) / ticks / processors) }' /proc/stat
}

not_run() {
    echo "not run: $*" | tee -a "$scratch/not_run"
}

# where_possible COMMAND... -- runs a command whose status 69 means that this machine cannot run it. The results then list the
# reason, which is the last line of the command's output.
where_possible() {
    local status=0 output=$scratch/output.$BASHPID # A step and a preparation may be here at once.
    "$@" 2>&1 | tee "$output" || status=$?
    [ $status -ne 69 ] || not_run "$(tail -n 1 "$output")"
    return $status
}

prepare_in_turn() {
    local name
    renice -n 19 -p $BASHPID >/dev/null
    set +e
    for name; do
        declare -F "prepare_$name" >/dev/null || continue
        (set -e && "prepare_$name") >"$scratch/$name.log" 2>&1
        echo $? >"$scratch/$name.status"
    done
}

# prepared NAME -- waits for prepare_NAME to end in the background, prints its output, and returns its status.
prepared() {
    while [ ! -s "$scratch/$1.status" ] && kill -0 "$background" 2>/dev/null; do
        sleep 0.2
    done
    cat "$scratch/$1.log"
    return "$(cat "$scratch/$1.status" || echo 1)"
}

# counted COMMAND... -- runs a command that ends with the report of scripts/test-results, and keeps that report for the end.
counted() {
    local status=0
    "$@" 2>&1 | tee "$scratch/counted" || status=$?
    grep -E '^(skipped|flaky|failed): |^[0-9]+ passed, [0-9]+ failed$' "$scratch/counted" | sed "s/^/$step: /" >>"$scratch/results"
    return $status
}

run_step() {
    local step=$1 status began=$SECONDS idle
    idle=$(idle_seconds)
    printf '\n== %s\n' "$step"
    set +e # in the condition of an if or before ||, a step would not stop at its first failure
    (set -e && "$step") 2>&1 | tee "$scratch/step"
    status=${PIPESTATUS[0]}
    set -e
    echo "== $step took $((SECONDS - began)) s; the processors were idle for $(($(idle_seconds) - idle)) s" | tee -a "$scratch/times"
    if [ "$status" -ne 0 ]; then
        failed_steps+=("$step")
        { echo "== the end of $step, which has failed" && tail -n 30 "$scratch/step"; } >>"$scratch/failures"
    fi
}

# choose_steps KNOWN [NAME...] -- sets `steps` to these names, or without names to all words of KNOWN.
choose_steps() {
    local known=$1 name
    shift
    for name; do
        [[ " $known " == *" $name "* ]] || { echo "There is no step '$name'; there are: $known" >&2; exit 64; }
    done
    read -r -a steps <<<"${*:-$known}"
}

# Runs the steps in the array `steps`. The last line is "N passed, N failed". It counts the tests of all steps. A step that
# fails without a failed test counts as one failure.
run_steps() {
    local name
    set -m # the background job gets its own process group, so that all of it can be ended
    prepare_in_turn "${steps[@]}" </dev/null &
    background=$!
    set +m
    for name in "${steps[@]}"; do
        run_step "$name"
    done
    cat "$scratch/failures"
    printf '\n== results, after %d s\n' $SECONDS
    cat "$scratch"/{times,not_run,results}
    for name in "${failed_steps[@]}"; do
        echo "failed step: $name"
        grep -q "^$name: failed: " "$scratch/results" || echo "$name: 0 passed, 1 failed" >>"$scratch/results"
    done
    awk '/^[a-z0-9_]+: [0-9]+ passed, / { passed += $2; failed += $4 } END { print passed + 0 " passed, " failed + 0 " failed" }' \
        "$scratch/results"
    [ ${#failed_steps[@]} -eq 0 ]
}
