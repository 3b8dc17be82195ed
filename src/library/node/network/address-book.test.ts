// The order in which addresses are tried after a replica has moved, or was replaced by another one at its address.
import assert from "node:assert/strict";
import { test } from "node:test";
import { AddressBook } from "./address-book.js";

const at = (port: number) => ({ host: "h", port });
const ports = (book: AddressBook, replica: number, times: number) =>
  Array.from({ length: times }, () => book.next(replica)?.port);

test("both addresses of a replica are tried in turn, and the one that worked is used from then on", () => {
  const book = new AddressBook(new Map([[2, at(1)]]));
  assert.deepEqual(ports(book, 2, 2), [1, 1]);
  book.list(new Map([[2, at(7)]]));
  assert.deepEqual(ports(book, 2, 4), [7, 1, 7, 1]);
  book.worked(2);
  assert.deepEqual(ports(book, 2, 3), [1, 7, 1], "it fails after that");
  assert.deepEqual(book.hostsOf(2), ["h", "h"]);
});

test("an address belongs to the newest replica that has it", () => {
  const book = new AddressBook(new Map([[3, at(3)]]));
  book.list(new Map([3, 4].map((id) => [id, at(3)])));
  assert.deepEqual([book.next(3), book.next(4)], [null, at(3)]);
  book.list(new Map([[3, at(3)]]));
  assert.deepEqual(book.next(3), at(3));
  assert.deepEqual([book.has(4), book.next(4)], [false, null]);
});

test("all addresses of a replica are tried in turn, and its certificate may be for any of them", () => {
  const first = { host: "first", port: 1 };
  const second = { host: "second", port: 1 };
  const book = new AddressBook(new Map([[1, first]]), () => [first, second]);
  assert.deepEqual([book.next(1), book.next(1), book.next(1)], [first, second, first]);
  assert.deepEqual(book.hostsOf(1), ["first", "second"]);
});
