#!/usr/bin/env bash
# What `.ci/run` and `scripts/release-check` share: steps that print their time, and lanes of steps that run side by side.
# They source it at the root of the repository.

target=$(realpath -m "${CARGO_TARGET_DIR:-target}")
mkdir -p "$target"
lanes=()
lane_logs=()

# Runs a step, and prints its name before and its time after the output. A failure ends the lane, or the script.
step() {
  local name=$1 began=$SECONDS status
  shift
  printf '\n==> %s\n' "$name"
  # `set -e` would have no effect in a step that `if` or `||` calls.
  set +e
  (
    set -e
    "$@"
  )
  status=$?
  set -e
  if ((status)); then
    printf '==> %s: FAILED (exit %d), %d s\n' "$name" "$status" "$((SECONDS - began))" >&2
    exit "$status"
  fi
  printf '==> %s: ok, %d s\n' "$name" "$((SECONDS - began))"
}

# Starts the function $2 beside the script, with the niceness $1. The more its tests wait for real time, the lower that
# should be: they get the processor when they need it, and the others fill the gaps.
start_lane() {
  local log=$target/$2.log
  # A process group of its own lets a failure end all of it.
  set -m
  (
    renice -n "$1" -p "$BASHPID" >/dev/null 2>&1 || true
    "$2"
  ) >"$log" 2>&1 &
  set +m
  lanes+=("$!")
  lane_logs+=("$log")
}

# Waits for all lanes, and prints their output. It fails if one of them has, and prints that one last.
finish_lanes() {
  local status=0 lane failed=()
  for lane in "${!lanes[@]}"; do
    if wait "${lanes[lane]}"; then
      cat "${lane_logs[lane]}"
    else
      status=$?
      failed+=("${lane_logs[lane]}")
    fi
  done
  ((${#failed[@]} == 0)) || cat "${failed[@]}"
  lanes=()
  lane_logs=()
  return "$status"
}

stop_lanes() {
  local lane
  for lane in "${lanes[@]}"; do
    kill -- "-$lane" 2>/dev/null || true
  done
}
trap stop_lanes EXIT
