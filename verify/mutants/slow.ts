// The planted bugs that take more than half a minute to catch. `--quick` leaves them to the nightly run.
export const SLOW: readonly string[] = [
  ...[
    "A8 read",
    "F5",
    "F14 source",
    "F17",
    "F18",
    "F18 begin",
    "F18 checkpoint",
    "F18 unconfirmed",
    "F21",
    "F22",
  ],
  ...["M8 unreadable", "M26", "M35", "M42 deaf", "M45", "M46", "M47"],
  ...["F19 arrival", "F19 candidate", "F19 drift", "F19 quorum", "F19 recovery", "R5"],
  ...["V1 saved", "V5 ids", "V5 twice", "W4 gone"],
];
