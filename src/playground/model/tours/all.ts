// All tours, in the order of the lecture.
import type { Tour } from "../tour.js";
import { EARLY } from "./early-learning.js";
import { COST, COUNTER, DISK, FROZEN, GAP, ROLES, VOTERS } from "./many-slots.js";
import { CHOSEN, DUEL, LEARNED, PASSED_ON, SEEN, UNSEEN } from "./one-value.js";
import { LEASE } from "./reads.js";

export const TOURS: readonly Tour[] = [
  CHOSEN,
  PASSED_ON,
  LEARNED,
  SEEN,
  UNSEEN,
  DUEL,
  COUNTER,
  GAP,
  COST,
  FROZEN,
  ROLES,
  DISK,
  VOTERS,
  LEASE,
  EARLY,
];
