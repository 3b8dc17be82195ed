// Which alarms and messages an earlier leader may have run without ever returning (O5). Every leader takes them in the
// order of their times, and has few in flight, so that one is among the first that the next leader takes.

/** Several times what a leader has in flight. */
const SUSPECTS = 256;

/** For one term of leadership. Call the result once for each row that is started. */
export function suspicion(): (failures: number) => boolean {
  let started = 0;
  return (failures) => {
    started += 1;
    return started <= SUSPECTS || failures > 0;
  };
}
