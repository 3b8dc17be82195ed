// A state machine and a database in an application that fills the thread pool, or has all descriptors (D6, D7).
import { testShortages } from "./shortages.js";

testShortages("machine", ["pool", "descriptors", "start"]);
testShortages("database", ["pool", "descriptors", "refusal"]);
