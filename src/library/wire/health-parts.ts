// The health in heartbeats and their acknowledgements, from protocol version 12 on (E9).
import type { ByteReader, ByteWriter } from "../../base/bytes.js";
import {
  AILMENTS,
  type AilingVoter,
  type Ailment,
  type HealthReport,
  type HealthSurvey,
  type LogPosition,
} from "../../paxos/terms/health.js";
import { readBoolean, readCount, readReplica } from "./message-parts.js";

/** The health stands before the optional fields of a lease. Those are never 0, so this tells the two apart. */
export const HEALTH_FOLLOWS = 0;

export function writeSurvey(
  writer: ByteWriter,
  { toleratedFailures, ailing, positions = [] }: HealthSurvey,
): void {
  writer.varint(HEALTH_FOLLOWS);
  writer.varint(toleratedFailures);
  writer.varint(ailing.length);
  for (const { id, ailment } of ailing) {
    writer.varint(id);
    writeAilment(writer, ailment);
  }
  writer.varint(positions.length);
  for (const { id, neededAfter, isCopying } of positions) {
    writer.varint(id);
    writer.varint(neededAfter);
    writer.u8(isCopying ? 1 : 0);
  }
}

/** The caller has read `HEALTH_FOLLOWS`. */
export function readSurvey(reader: ByteReader): HealthSurvey {
  const toleratedFailures = reader.varint();
  const ailing: AilingVoter[] = [];
  for (let left = readCount(reader, 2); left > 0; left -= 1) {
    const id = readReplica(reader);
    const ailment = readAilment(reader);
    if (ailment === null) reader.failed = true;
    else ailing.push({ id, ailment });
  }
  const positions: LogPosition[] = [];
  for (let left = readCount(reader, 3); left > 0; left -= 1) {
    positions.push({ id: readReplica(reader), neededAfter: reader.varint(), isCopying: readBoolean(reader) });
  }
  return { toleratedFailures, ailing, ...(positions.length > 0 && { positions }) };
}

export function writeReport(
  writer: ByteWriter,
  { ailment, hasBacklog, spareLinks, copiedSlot = 0 }: HealthReport,
): void {
  writer.varint(HEALTH_FOLLOWS);
  writeAilment(writer, ailment);
  writer.u8(hasBacklog ? 1 : 0);
  writer.varint(spareLinks);
  writer.varint(copiedSlot);
}

/** The caller has read `HEALTH_FOLLOWS`. */
export function readReport(reader: ByteReader): HealthReport {
  const report = {
    ailment: readAilment(reader),
    hasBacklog: readBoolean(reader),
    spareLinks: reader.varint(),
  };
  const copiedSlot = reader.varint();
  return copiedSlot === 0 ? report : { ...report, copiedSlot };
}

function writeAilment(writer: ByteWriter, ailment: Ailment | null): void {
  writer.u8(ailment === null ? 0 : 1 + AILMENTS.indexOf(ailment));
}

function readAilment(reader: ByteReader): Ailment | null {
  const number = reader.u8();
  if (number > AILMENTS.length) reader.failed = true;
  return AILMENTS[number - 1] ?? null;
}
