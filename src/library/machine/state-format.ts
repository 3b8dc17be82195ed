// The format in which the state of a `jsonMachine` is stored, for both writer and reader: a tag for each value,
// followed by its content. JSON would silently change `undefined`, NaN, dates, maps and shared objects.

/** The first byte. JSON text, which earlier versions wrote, never starts with it. */
export const FORMAT = 1;

export const UNDEFINED = 0;
export const NULL = 1;
export const FALSE = 2;
export const TRUE = 3;
/** Followed by a varint with the absolute value. */
export const INTEGER = 4;
export const NEGATIVE = 5;
/** Followed by eight bytes. */
export const DOUBLE = 6;
/** Followed by a string of digits. */
export const BIGINT = 7;
/** Followed by a varint with the length, then the pieces. */
export const STRING = 8;
/** An array element that was never set. */
export const HOLE = 9;
/**
 * Collections: followed by a varint with the size, then the values. In objects and maps, each value comes after its
 * key.
 */
export const ARRAY = 10;
export const OBJECT = 11;
export const OBJECT_WITHOUT_PROTOTYPE = 12;
export const MAP = 13;
export const SET = 14;
/** Followed by eight bytes with the time. */
export const DATE = 15;
/** Like a string whose units all take one byte. */
export const BYTES = 16;
/** Refers to an earlier object. Followed by a varint with its number, counted from 0. */
export const AGAIN = 17;
/** Like bytes. Only from protocol version 5 on. */
export const BUFFER = 18;

/** Strings and bytes are split into pieces of this many units, so that a long one takes many short steps. */
export const PIECE_UNITS = 1 << 15;
/** The first byte of a piece: whether each unit takes one byte or two. */
export const ONE_BYTE = 0;
export const TWO_BYTES = 1;
/** The most that is written or read at once: a piece and what precedes it. */
export const PART_BYTES = 2 * PIECE_UNITS + 32;
