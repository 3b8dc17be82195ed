// The products on `node:sqlite` in an application that fills the thread pool, or has all descriptors (D6, D7).
import { testShortages } from "./shortages.js";

testShortages("objects", ["pool", "descriptors", "start"]);
testShortages("shards", ["pool", "descriptors", "start"]);
testShortages("commands", ["pool", "descriptors", "start"]);
