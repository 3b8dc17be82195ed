// Finds the way to a moment in an archive. Rules: the result has nothing that was executed after the given time; a
// moment beyond a gap is refused, and never replaced by an earlier one; and if the archive has two histories for the
// moment, the user chooses.

import type { Slot } from "../../../paxos/terms/ballot.js";
import type { Mark } from "../../replica/state/timeline.js";
import type { Chain } from "../backup/archive/chains.js";
import { byProgress } from "../backup/archive/chains.js";
import { type NamedPiece, seriesOf } from "../backup/archive/piece-names.js";
import { SKEW_MS } from "../backup/names.js";
import { type Archive, UnusablePiece } from "./archive.js";
import type { Moment } from "./moment.js";
import { momentText, pointText } from "./moment.js";
import type { LogPart, Route } from "./route.js";
import { OutOfReach } from "./route.js";

interface Stop {
  readonly chain: Chain;
  readonly slot: Slot;
  readonly time: number;
  /** Set if the slots after the stop, up to this one, may have been executed before the wanted time too. */
  readonly undated?: Pick<Mark, "slot" | "time">;
}

/** The slots around the moment can be reached, but not by their time. */
export class TimeUnknown extends OutOfReach {}

/**
 * Calls `use` with the route, and again with another if a piece turns out to be unusable. Rejects with `OutOfReach`.
 */
export async function withArchiveRoute<T>(
  archive: Archive,
  moment: Moment,
  use: (route: Route) => Promise<T>,
): Promise<T> {
  for (;;) {
    try {
      const { chain, slot, time } = await findStop(archive, moment);
      const { start } = chain;
      const parts = (): AsyncIterable<LogPart> => archive.piecesOf(chain, start.slot, slot);
      return await use({ backup: archive.placeOf(chain.backup), start, slot, time, parts });
    } catch (error) {
      // Chains overlap, so another piece may have the same slots. If not, the next attempt names this one.
      if (!(error instanceof UnusablePiece)) throw error;
    }
  }
}

async function findStop(archive: Archive, moment: Moment): Promise<Stop> {
  const chains = archive.chains();
  const stops: Stop[] = [];
  for (const chain of chains) if (covers(chain, moment)) stops.push(await stopIn(archive, chain, moment));
  // Of equal ones, that with the newest backup has the least to replay.
  const stop = stops
    .sort(
      (a, b) =>
        a.slot - b.slot ||
        Number("undated" in b) - Number("undated" in a) ||
        byProgress(a.chain.start, b.chain.start) ||
        a.time - b.time,
    )
    .at(-1);
  if (stop === undefined) throw outOfReach(archive, moment);
  for (const other of chains) {
    if (other !== stop.chain && competes(other, stop.chain, moment) && !(await agree(archive, stop, other)))
      throw ambiguous(archive, moment, [stop.chain, other]);
  }
  if (moment.kind === "latest") checkNothingIsLater(archive, stop);
  else checkNoOtherHasGap(archive, stop, moment);
  if (stop.undated !== undefined) {
    throw new TimeUnknown(
      `cannot reach ${momentText(moment)}: slots ${stop.slot + 1}-${stop.undated.slot} were archived after a restart, so their times are unknown. ` +
        `Rewind to one of them by its slot, or to the nearest times:\n  ${pointText(stop)}\n  ${pointText(stop.undated)}`,
    );
  }
  return stop;
}

function covers({ start, end }: Chain, moment: Moment): boolean {
  if (moment.kind === "slot") return start.slot <= moment.slot && moment.slot <= end.slot;
  return moment.kind === "latest" || (start.time <= moment.time && moment.time <= end.time);
}

async function stopIn(archive: Archive, chain: Chain, moment: Moment): Promise<Stop> {
  const isBeyond = ({ slot, time }: Pick<Mark, "slot" | "time">): boolean =>
    moment.kind === "slot" ? slot > moment.slot : moment.kind === "time" && time > moment.time;
  let last: Pick<Mark, "slot" | "time"> = chain.start;
  for (const [index, piece] of chain.pieces.entries()) {
    if (!isBeyond(piece)) {
      last = piece;
      continue;
    }
    if (moment.kind === "time" && chain.pieces.slice(index).some(({ time }) => time < moment.time - SKEW_MS))
      throw new TimeUnknown(
        `a clock was wrong around ${pointText(piece)}, so times do not tell the order there: rewind to a slot instead`,
      );
    // The very end of a piece stays in reach if the next one is damaged.
    if (moment.kind === "slot" && last.slot === moment.slot) break;
    const { entries, undatedUpTo } = await archive.read(piece);
    for (const entry of entries) {
      if (!isBeyond(entry)) last = entry;
      else if (moment.kind === "time" && moment.time > last.time && entry.slot <= undatedUpTo)
        return { chain, slot: last.slot, time: last.time, undated: { slot: undatedUpTo, time: entry.time } };
      else break;
    }
    break;
  }
  return { chain, slot: last.slot, time: last.time };
}

/** Whether the user could mean `other` as well. */
function competes(other: Chain, chain: Chain, moment: Moment): boolean {
  if (moment.kind === "slot") return covers(other, moment);
  const hasLivedBeside = other.end.time >= chain.start.time;
  if (moment.kind === "time") return hasLivedBeside && other.start.time <= moment.time;
  // A cluster that has lost all disks may have formed again, and archived an empty state.
  return hasLivedBeside || seriesOf(other) !== seriesOf(chain);
}

/** Whether nothing shows that `other` has another history than the one which leads to the stop. */
async function agree(archive: Archive, { chain, slot }: Stop, other: Chain): Promise<boolean> {
  // It stood still while this one went on, as an idle cluster does beside its copy.
  const isLeftBehind = chain.pieces.some(
    (piece) => piece.slot > other.end.slot && piece.time < other.end.time - SKEW_MS,
  );
  if (slot > other.end.slot && isLeftBehind) return false;
  const common = Math.min(slot, other.end.slot);
  if (common < Math.max(chain.start.slot, other.start.slot)) return seriesOf(other) === seriesOf(chain);
  return archive.agreeAt(common, [chain, other]);
}

/** Otherwise a gap in the archive of one cluster would silently select another. */
function checkNoOtherHasGap(
  archive: Archive,
  { chain }: Stop,
  moment: Exclude<Moment, { kind: "latest" }>,
): void {
  const wanted = moment.kind === "slot" ? moment.slot : moment.time;
  const reaching = new Set(
    archive
      .chains()
      .filter((each) => covers(each, moment))
      .map(seriesOf),
  );
  const begun = new Set(archive.pieces.filter((piece) => piece[moment.kind] <= wanted).map(seriesOf));
  const withBackups = new Set(archive.backups.map(({ series }) => series));
  const other = archive.pieces
    .filter((piece) => withBackups.has(seriesOf(piece)))
    .find(
      (piece) => piece[moment.kind] >= wanted && begun.has(seriesOf(piece)) && !reaching.has(seriesOf(piece)),
    );
  if (other === undefined) return;
  throw new OutOfReach(
    `the archive has several histories for ${momentText(moment)}, and the second has a gap there. Rewind from one of these:\n  ${archive.placeOf(chain.backup)}\n  ${archive.placeOf(other.backup)}`,
  );
}

function checkNothingIsLater(archive: Archive, { chain, slot, time }: Stop): void {
  const isLater = (piece: NamedPiece): boolean =>
    seriesOf(piece) === seriesOf(chain) ? piece.slot > slot : piece.time > time;
  if (archive.pieces.some(isLater)) throw outOfReach(archive, { kind: "latest" });
  const chained = new Set([...archive.chains(), ...archive.unlisted].map(({ backup }) => backup));
  const newer = archive.backups.findLast(({ name, at }) => at > time && !chained.has(name));
  if (newer === undefined) return;
  throw new OutOfReach(
    `the archive ends at ${pointText(chain.end)}, and ${archive.placeOf(newer.name)} was saved after that: restore that backup as it is, or rewind to that slot`,
  );
}

function outOfReach(archive: Archive, moment: Moment): OutOfReach {
  const chains = archive.chains();
  const key = moment.kind === "slot" ? "slot" : "time";
  const wanted =
    moment.kind === "latest" ? Number.POSITIVE_INFINITY : moment.kind === "slot" ? moment.slot : moment.time;
  const points = chains.flatMap(({ start, end }) => [start, end]).sort((a, b) => a[key] - b[key]);
  const before = points.findLast((point) => point[key] < wanted);
  const after = points.find((point) => point[key] > wanted);
  const [unusable] = archive.unusable;
  let cause = "the archive has a gap, or an archive segment is missing";
  if (unusable !== undefined) cause = `${archive.placeOfPiece(unusable)} is missing or damaged`;
  else if (archive.pieces.every((piece) => piece[key] > wanted)) cause = "the archive begins later";
  else if (moment.kind !== "latest" && archive.pieces.every((piece) => piece[key] < wanted))
    cause = "the archive has not come that far";
  // The time in a name is rounded down, so it is a little before the backup's state.
  const named = archive.backups.find(({ at }) => key === "time" && at === wanted);
  if (named !== undefined)
    cause += `; ${archive.placeOf(named.name)} has all up to then, and can be used as it is`;
  const nearest = [before, after].flatMap((point) => (point === undefined ? [] : `\n  ${pointText(point)}`));
  const wayOut =
    nearest.length === 0
      ? "No other moment can be reached either: restore a backup as it is"
      : `The nearest that can be reached:${nearest.join("")}`;
  return new OutOfReach(`cannot reach ${momentText(moment)}: ${cause}. ${wayOut}`);
}

function ambiguous(archive: Archive, moment: Moment, rivals: readonly [Chain, Chain]): OutOfReach {
  const ofEachSeries = new Map(
    archive
      .chains()
      .sort((a, b) => byProgress(a.end, b.end))
      .map((chain) => [seriesOf(chain), chain]),
  );
  const areOfOneSeries = seriesOf(rivals[0]) === seriesOf(rivals[1]);
  const choices = moment.kind === "latest" && !areOfOneSeries ? [...ofEachSeries.values()] : rivals;
  const lines = choices.map(
    ({ backup, end }) =>
      `\n  ${areOfOneSeries ? archive.placeOfPiece(end) : archive.placeOf(backup)}, up to ${pointText(end)}`,
  );
  return new OutOfReach(
    `the archive has several histories for ${momentText(moment)}, as after a restore or beside a copy of the cluster. Rewind from one of these:${lines.sort().join("")}`,
  );
}
