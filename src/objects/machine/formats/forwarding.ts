// The bytes of the questions that take tasks to the leader, and of its answers. They are a released format.
import { ByteReader, ByteWriter } from "../../../base/bytes.js";
import { stateBytes, stateIn } from "../../../library/for-products/machines.js";
import type { CallTask, RemoteTask } from "../tasks.js";
import { readCall, readList, readValue, writeCall, writeList, writeValue } from "./call.js";
import type { EncodedValue } from "./value.js";

export interface TaskQuestion {
  readonly asker: number;
  /** Differs from all earlier ones of the asker. */
  readonly series: string;
  /** Counts the questions of the series, from 0. */
  readonly number: number;
  readonly tasks: readonly (CallTask | RemoteTask)[];
}

export interface TaskAnswer {
  readonly hasFailed: boolean;
  /** The record of the error, the outcome of a call, or the encoded result of another task. */
  readonly value: EncodedValue;
}

export function encodeQuestion({ asker, series, number, tasks }: TaskQuestion): Uint8Array {
  const writer = ByteWriter.forShort();
  writer.varint(asker);
  writer.text(series);
  writer.varint(number);
  writeList(writer, tasks, writeTask);
  return writer.take();
}

/** Throws if the bytes are malformed. */
export function decodeQuestion(bytes: Uint8Array): TaskQuestion {
  const reader = new ByteReader(bytes);
  const question: TaskQuestion = {
    asker: reader.varint(),
    series: reader.text(),
    number: reader.varint(),
    tasks: readList(reader, readTask),
  };
  if (reader.failed) throw new TypeError("the question is malformed");
  return question;
}

function writeTask(writer: ByteWriter, task: CallTask | RemoteTask): void {
  writer.u8(Number(task.kind === "call"));
  if (task.kind === "call") writeCall(writer, task);
  else writer.bytes(stateBytes(task));
}

function readTask(reader: ByteReader): CallTask | RemoteTask {
  return reader.u8() === 1 ? readCall(reader) : (stateIn(reader.bytes()) as RemoteTask);
}

/** One for each task; none if the question has come after a gap. */
export function encodeAnswers(answers: readonly TaskAnswer[]): Uint8Array {
  const writer = ByteWriter.forShort();
  writeList(writer, answers, writeAnswer);
  return writer.take();
}

export function decodeAnswers(bytes: Uint8Array): TaskAnswer[] {
  return readList(new ByteReader(bytes), readAnswer);
}

function writeAnswer(writer: ByteWriter, { hasFailed, value }: TaskAnswer): void {
  writer.u8(Number(hasFailed));
  writeValue(writer, value);
}

function readAnswer(reader: ByteReader): TaskAnswer {
  return { hasFailed: reader.u8() === 1, value: readValue(reader) };
}
