// The ways in which people type a moment.
import assert from "node:assert/strict";
import { test } from "node:test";
import { parseMoment, timeText } from "./moment.js";

const NOW = Date.UTC(2027, 0, 5, 14, 2, 59);
const parse = (text: string) => parseMoment(text, "--until", NOW);

test("times with a zone, and spans", () => {
  for (const [text, fromNowMs] of Object.entries({
    "2027-01-05 14:02:59Z": 0,
    " 2027-01-05t14:02:59z ": 0,
    "2027-01-05 14:02:59 UTC": 0,
    "2027-01-05T15:02:59+01:00": 0,
    "2027-01-05 10:32:59 -0330": 0,
    "2027-01-05 14:02:59.123999+00": 123,
    "2027-01-05 14:02:59,5Z": 500,
    "2027-01-05 14:02Z": -59_000,
    [timeText(NOW + 7)]: 7,
    "10m": -600_000,
    "1h30m ago": -5_400_000,
    "10 minutes ago": -600_000,
    "1 Hour\u00a0 30 mins AGO": -5_400_000,
    "1 week": -604_800_000,
    [NOW / 1000]: 0,
    [`@${NOW / 1000}.0079`]: 7,
    "20270105T140259Z": 0,
    "backups/synod-20270105T140258Z-5f3a9c01-2.snap.age": -1000,
    "0.5d": -43_200_000,
  }))
    assert.deepEqual(parse(text), { kind: "time", time: NOW + fromNowMs }, text);
});

test("whatever could mean another moment is refused", () => {
  assert.throws(() => parse("2027-01-05 14:02:59"), /--until needs a time zone/);
  const times = [
    "2027-02-30 10:00Z",
    "2027-01-05 25:00Z",
    "2027-01-05 14:02 CST",
    "2027-01-05 14:02+99",
    "2027-01-05",
    "20270105",
    "20270105140259",
    "2 months ago",
    "in 10 minutes",
  ];
  for (const text of [...times, "", "10", "10M", "10ms", "-10m", "14:02Z", "01/05/2027 14:02Z", "999999999d"])
    assert.throws(() => parse(text), /--until must be a time with its zone/, text);
});
