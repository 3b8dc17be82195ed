// Tells the operator of work that is set aside or paused (O12).
import type { Group } from "./group.js";

const SET_ASIDE =
  "some alarms, effects or messages are set aside: correct the program, find them with pending({ failing: true }), and call retry";
const PAUSED =
  "some effects are paused for up to a day, because leaders have died while they ran them: find them with pending({ failing: true }), and call retry to run them now";

/** None while the state cannot be read. */
export function heldWorkAlarms(group: Group): string[] {
  const held = group.look(({ store }) => store.held);
  return [...(held?.setAside.size ? [SET_ASIDE] : []), ...(held?.paused.size ? [PAUSED] : [])];
}
