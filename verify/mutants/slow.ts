// The planted bugs that take long to catch. `--quick` leaves them to the nightly run.
export const SLOW: readonly string[] = ["A8 read", "F17", "F18 unconfirmed", "F22", "M46", "W4 gone"];
