// Messages between the programs that the replicas are part of: a question to the leader's program, and its answer. The
// protocol has no part in them, and nothing is logged.
import type { ByteReader, ByteWriter } from "../../base/bytes.js";
import { readBoolean } from "./message-parts.js";

export interface QuestionMessage {
  readonly kind: "question";
  /** Chosen by the asking replica. */
  readonly id: number;
  /** Which part of the leader's program is asked. */
  readonly topic: number;
  readonly bytes: Uint8Array;
}

export interface AnswerMessage {
  readonly kind: "answer";
  readonly id: number;
  /** False: there is no answer, and `bytes` is empty. */
  readonly isGiven: boolean;
  readonly bytes: Uint8Array;
}

export type ProgramMessage = QuestionMessage | AnswerMessage;

export function isProgramMessage(message: { readonly kind: string }): message is ProgramMessage {
  return message.kind === "question" || message.kind === "answer";
}

export function writeProgramMessage(message: ProgramMessage, writer: ByteWriter): void {
  writer.varint(message.id);
  writer.varint(message.kind === "answer" ? Number(message.isGiven) : message.topic);
  writer.bytes(message.bytes);
}

export function readProgramMessage(kind: ProgramMessage["kind"], reader: ByteReader): ProgramMessage {
  const id = reader.varint();
  if (kind === "question") return { kind, id, topic: reader.varint(), bytes: reader.bytes() };
  const isGiven = readBoolean(reader);
  return { kind, id, isGiven, bytes: reader.bytes() };
}
