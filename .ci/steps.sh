# How `run` and `nightly` run their steps: in the foreground or the background, each with its time, and with a summary.
# The first step that fails ends the run. With KEEP_GOING=1, the other steps still run, and the run fails at its end.

declare -A jobs_by_name
# The summary shows this many of a step's files of tests.
SLOWEST_FILES=5
# A script may set these: a line above the summary, and the time above which the summary has a warning.
title=
budget_minutes=

open_steps() {
  scratch=$(mktemp -d)
  mkdir "$scratch/logs"
  touch "$scratch/times"
  trap close_steps EXIT
}

# cancel_steps STATUS: ends the run without a summary.
cancel_steps() {
  trap - EXIT
  rm -rf "$scratch"
  exit "$1"
}

clock() { printf '%d:%02d' $(($1 / 60)) $(($1 % 60)); }

step() {
  local begun=$SECONDS log status real user system line
  log=$(mktemp "$scratch/logs/XXXXXX.log")
  printf '\n== %s %s\n' "$(clock "$begun")" "$*"
  # In a condition, or before ||, a function would go on after a command of its own has failed.
  set +e
  # The subshell keeps the CPU time of background jobs out of this step's.
  (
    TIMEFORMAT='%0R %0U %0S'
    export TEST_TIMES_FILE=$log.files
    time (set -e; "$@") 2>&1 | tee "$log"
  ) 2>"$log.time"
  status=$?
  set -e
  # If a signal has ended the step, the shell says so first.
  read -r real user system < <(tail -n 1 "$log.time")
  line=$(printf '%6s %6s %6s  %s' "$(clock "$begun")" "$(clock "$real")" "$(clock $((user + system)))" "$*")
  [ "$status" -eq 0 ] || line+="  FAILED"
  echo "$begun $log ${line//$scratch\//}" >>"$scratch/times"
  printf '== took %s, and %s of CPU time\n' "$(clock "$real")" "$(clock $((user + system)))"
  [ "${KEEP_GOING:-}" = 1 ] || return "$status"
}

# serial_steps FILE: runs each line of the file as a step. In between it finishes the jobs that have ended, so that a
# failure in the background does not wait for the end.
serial_steps() {
  local lines line command name
  mapfile -t lines <"$1"
  for line in "${lines[@]}"; do
    read -r -a command <<<"$line"
    step "${command[@]}" </dev/null
    for name in "${!jobs_by_name[@]}"; do
      if ! kill -0 "${jobs_by_name[$name]}" 2>/dev/null; then finish "$name"; fi
    done
  done
}

# parallel_steps COUNT FILE: runs each line of the file as a step, so many at a time, and then shows their output.
parallel_steps() {
  local folder worker workers=() status=0
  folder=$(mktemp -d "$scratch/parallel-XXXXXX")
  for worker in $(seq "$1"); do
    unclaimed_steps "$2" "$folder" >"$folder/$worker.out" &
    workers+=($!)
  done
  for worker in "${workers[@]}"; do wait "$worker" || status=$?; done
  cat "$folder"/*.out
  return "$status"
}

# A line belongs to the worker that makes its directory. A worker ends at the last line or at a failure, and then no
# other takes a further line.
unclaimed_steps() {
  local number=0 command
  trap "touch '$2/ended'" EXIT
  while [ ! -e "$2/ended" ] && read -r -u 3 -a command; do
    number=$((number + 1))
    if mkdir "$2/$number" 2>/dev/null; then step "${command[@]}"; else [ -d "$2/$number" ]; fi
  done 3<"$1"
}

# begin NAME NICENESS COMMAND...: runs it in the background, in a process group of its own. `finish` shows its output.
begin() {
  set -m
  (
    renice $(($(nice) + $2)) -p "$BASHPID" >/dev/null
    "${@:3}"
  ) </dev/null >"$scratch/$1.out" 2>&1 &
  jobs_by_name[$1]=$!
  set +m
}

finish() {
  [ -n "${jobs_by_name[$1]:-}" ] || return 0
  local status=0
  wait "${jobs_by_name[$1]}" || status=$?
  unset "jobs_by_name[$1]"
  cat "$scratch/$1.out"
  return "$status"
}

# Adds up the runners' own summaries: "pass 12", or in a step without such a line, "12 passed, 0 failed".
sum_of() {
  local log
  find "$scratch/logs" -name '*.log' | while read -r log; do
    sed -nE "s/^[^a-z]*$1 ([0-9]+)\$/\1/p" "$log" | grep . ||
      grep -axE '[0-9]+ passed, [0-9]+ failed' "$log" | grep -oE "[0-9]+ $1" || true
  done | awk '{ all += $1 } END { print all + 0 }'
}

# The steps in the order of their start, each with its slowest files of tests. Several of these run at a time.
table_of_steps() {
  local entry log seconds file
  printf '%6s %6s %6s  %s\n' start took CPU step
  sort -n -s "$scratch/times" | while IFS= read -r entry; do
    entry=${entry#* }
    log=${entry%%.log *}.log
    echo "${entry#"$log" }"
    [ -e "$log.files" ] || continue
    sort -rn "$log.files" | sed -n "1,${SLOWEST_FILES}p" | while read -r seconds file; do
      printf '%6s %6s %6s    %s\n' '' "$(clock "$seconds")" '' "$file"
    done
  done
}

close_steps() {
  local status=$? failed
  for job in $(jobs -pr); do kill -- "-$job" 2>/dev/null || true; done
  echo
  [ -z "$title" ] || echo "$title"
  table_of_steps
  if [ "$status" -eq 0 ] && grep -q ' FAILED$' "$scratch/times"; then status=1; fi
  failed=$(sum_of fail)
  # Not every program that fails prints a summary.
  if [ "$status" -ne 0 ] && [ "$failed" -eq 0 ]; then failed=1; fi
  echo
  if [ -n "$budget_minutes" ] && [ "$SECONDS" -gt $((budget_minutes * 60)) ]; then
    echo "Warning: this run took $(clock "$SECONDS"), over its $budget_minutes minutes. Speed up the slowest steps, or move some to a shorter shift."
  fi
  printf '%s passed, %s failed, in %d s\n' "$(sum_of pass)" "$failed" "$SECONDS"
  rm -rf "$scratch"
  exit "$status"
}
