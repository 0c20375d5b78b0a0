# Runs the steps of .ci/run and .ci/full. Sourced, with set -euo pipefail in force.
#
# A step is a function of the script. The script lists its steps in the array `steps` as NAME=LIMIT,
# with a time limit such as 20m, and ends with: run_steps "$@". Steps that share an element of the
# array run side by side. A step that fails does not stop the others. What a step printed is in
# build/ci/NAME.log, and the end of that log is shown if the step fails or reaches its limit.
# shellcheck shell=bash

script="$(realpath "$0")"
# shellcheck source=deploy/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../deploy/common.sh"
cd "$root" || exit

readonly script logs="$root/build/ci"
export KVD_WERROR=ON
# The sanitizers do not run on every push, so the standard library checks its preconditions instead.
export KVD_ASSERTIONS=ON
declare -a steps
declare -A limits=() running=()
table=()
finished=()
failed=()

# name_skipped ./tests/run ARGUMENT...: a test that this machine cannot run does not fail, so it is named.
name_skipped() {
  local rc=0
  "$@" --no-tests=error || rc=$?
  sed -n 's/^\[  SKIPPED \] \([^ ]*\) (.*/not run on this machine: \1/p' \
    build/release/Testing/Temporary/LastTest.log
  return "$rc"
}

# failed_tests LOG: the tests that ctest lists as failed, the lines "failed: ..." of other tests, and
# the tests of GoogleTest that began and never passed, because ctest may name only their program.
failed_tests() {
  awk '/^failed: / { print }
    /^\t *[0-9]+ - / && !/\((Skipped|Disabled)\)/ { failed[$3] }
    /^\[ RUN  / { test = $4; failed[test] }
    /\[       OK \]|\[  SKIPPED \]/ && index($0, test " (") { delete failed[test] }
    END { for (name in failed) print "failed: " name }' "$1"
}

# remarks LOG: the lines that deserve a look even if the step has passed.
remarks() {
  awk '/^\t *[0-9]+ - .*\(Skipped\)/ { print "not run on this machine: " $3 }
    /^not run on this machine|^(lint|alone): .*\.ci\/passed|^[0-9]+% tests passed/' "$1"
}

# Runs in a process of its own, in which the first command that fails ends the step.
inside_step() {
  step="$1"
  # The fields 16 and 17 are the CPU time of the children that were waited for, in hundredths.
  trap 'awk "{ print $SECONDS, int((\$16 + \$17) / 100) }" /proc/$$/stat >"$logs/$step.time"' EXIT
  ("$step")
}

start_step() {
  printf '== %s\n' "$1"
  rm -f "$logs/$1".*
  # Bash makes a command in the background ignore SIGINT and SIGQUIT, which some tests send.
  env --default-signal=INT,QUIT timeout --kill-after=1m "${limits[$1]}" \
    bash "$script" --inside-step "$1" >"$logs/$1.log" 2>&1 </dev/null &
  running[$1]=$!
}

finish_step() {
  local name="$1" rc=0 result=ok seconds='?' cpu='?'
  wait "${running[$name]}" || rc=$?
  unset "running[$name]"
  [[ ! -s "$logs/$name.time" ]] || read -r seconds cpu <"$logs/$name.time"
  if [[ $rc -ne 0 ]]; then
    result="FAILED ($rc)"
    [[ $rc -ne 124 ]] || result="FAILED (timed out; its limit is ${limits[$name]})"
    failed+=("$name")
    tail -n 400 "$logs/$name.log"
  fi
  printf '== %s: %s, %s s\n' "$name" "$result" "$seconds"
  finished+=("$name")
  table+=("$(printf '%-18s %6s s %6s s  %s' "$name" "$seconds" "$cpu" "$result")")
}

summarize() {
  local name
  printf '\n%-18s %8s %8s\n' step time CPU
  printf '%s\n' "${table[@]}"
  printf '%-18s %6d s\n\n' total "$SECONDS"
  for name in "${finished[@]}"; do remarks "$logs/$name.log"; done
  [[ ${#failed[@]} -gt 0 ]] || return 0
  for name in "${failed[@]}"; do failed_tests "$logs/$name.log"; done
  echo "ci: FAILED: ${failed[*]}; the whole logs are in build/ci" >&2
  return 1
}

# run_steps [NAME...]: all steps, or the named ones one after another.
run_steps() {
  local names=() group entries entry name
  if [[ "${1:-}" == --inside-step ]]; then
    inside_step "$2"
    return
  fi
  read -r -a entries <<<"${steps[*]}"
  for entry in "${entries[@]}"; do
    names+=("${entry%=*}")
    limits[${entry%=*}]="${entry#*=}"
  done
  for name in "$@"; do
    [[ -z "${limits[${name:-?}]:-}" ]] || continue
    echo "ci: ${script#"$root"/} has no step '$name'; its steps are: ${names[*]}" >&2
    exit 64
  done

  [[ $# -eq 0 ]] || steps=("$@")
  mkdir -p "$logs"
  # Each step has a process group of its own, which a terminal's Ctrl-C does not reach.
  trap 'kill "${running[@]}" 2>/dev/null || :; wait; exit 130' INT TERM HUP
  for group in "${steps[@]}"; do
    read -r -a entries <<<"$group"
    for name in "${entries[@]%=*}"; do start_step "$name"; done
    for name in "${entries[@]%=*}"; do finish_step "$name"; done
  done
  summarize
}
