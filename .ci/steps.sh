# How `run` and `nightly` run their steps: in the foreground or the background, each with its time, and with a summary.
# The first step that fails ends the run. With KEEP_GOING=1, the other steps still run, and the run fails at its end.

declare -A jobs_by_name

open_steps() {
  scratch=$(mktemp -d)
  mkdir "$scratch/logs"
  touch "$scratch/times"
  trap close_steps EXIT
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
    time (set -e; "$@") 2>&1 | tee "$log"
  ) 2>"$log.time"
  status=$?
  set -e
  # If a signal has ended the step, the shell says so first.
  read -r real user system < <(tail -n 1 "$log.time")
  line=$(printf '%6s %6s %6s  %s' "$(clock "$begun")" "$(clock "$real")" "$(clock $((user + system)))" "$*")
  [ "$status" -eq 0 ] || line+="  FAILED"
  echo "${line//$scratch\//}" >>"$scratch/times"
  printf '== took %s, and %s of CPU time\n' "$(clock "$real")" "$(clock $((user + system)))"
  [ "${KEEP_GOING:-}" = 1 ] || return "$status"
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

# Afterwards it finishes the jobs that have ended, so that a failure in the background does not wait for the end.
run_part() {
  "part_$1"
  for name in "${!jobs_by_name[@]}"; do
    if ! kill -0 "${jobs_by_name[$name]}" 2>/dev/null; then finish "$name"; fi
  done
}

# Adds up the runners' own summaries: "pass 12", or in a step without such a line, "12 passed, 0 failed".
sum_of() {
  local log
  find "$scratch/logs" -name '*.log' | while read -r log; do
    sed -nE "s/^[^a-z]*$1 ([0-9]+)\$/\1/p" "$log" | grep . ||
      grep -axE '[0-9]+ passed, [0-9]+ failed' "$log" | grep -oE "[0-9]+ $1" || true
  done | awk '{ all += $1 } END { print all + 0 }'
}

close_steps() {
  local status=$? failed
  for job in $(jobs -pr); do kill -- "-$job" 2>/dev/null || true; done
  printf '\n%6s %6s %6s  %s\n' start took CPU step
  sort -n -s -t: -k1,1 -k2,2 "$scratch/times"
  if [ "$status" -eq 0 ] && grep -q ' FAILED$' "$scratch/times"; then status=1; fi
  failed=$(sum_of fail)
  # Not every program that fails prints a summary.
  if [ "$status" -ne 0 ] && [ "$failed" -eq 0 ]; then failed=1; fi
  echo
  printf '%s passed, %s failed, in %d s\n' "$(sum_of pass)" "$failed" "$SECONDS"
  rm -rf "$scratch"
  exit "$status"
}
