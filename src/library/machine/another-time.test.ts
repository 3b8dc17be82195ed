// Code that runs elsewhere gets what it would get from a process in that time zone and locale.
import assert from "node:assert/strict";
import { test } from "node:test";
import { LOCALES } from "./another-locale.js";
import { elsewhere } from "./another-time.js";

const AT = Date.UTC(2030, 0, 31, 23, 45);

function localTimes(): unknown[] {
  const date = new Date(AT);
  const texts = [
    "2030-02-03",
    "2030-02-03T04:05",
    "2030-02-03T04:05Z",
    "2030-02-03T04:05:06.7-08:00",
    "Feb 3, 2030",
  ];
  return [
    [date.getFullYear(), date.getMonth(), date.getDate(), date.getDay(), date.getHours(), date.getMinutes()],
    [date.getTimezoneOffset(), `${date}`.split("(")[0], date.toDateString(), date.toLocaleString("en-GB")],
    [
      new Date(2030, 1, 2, 3).getTime(),
      new Date(`${date}`).getTime(),
      new Date(date.toUTCString()).getTime(),
    ],
    texts.flatMap((text) => [Date.parse(text), new Date(text).getTime()]),
    [date.setHours(0, 0, 0, 0), date.setMonth(5), date.setDate(0), String(new Date(Number.NaN))],
  ];
}

for (const [i, { timeZone, locale }] of LOCALES.entries()) {
  const there = elsewhere(() => AT, Math.random, i);

  test(`dates work as in ${timeZone}`, (t) => {
    const before = localTimes();
    const simulated = there(localTimes);
    assert.deepEqual(localTimes(), before);
    const { TZ } = process.env;
    t.after(() => (TZ === undefined ? delete process.env.TZ : Object.assign(process.env, { TZ })));
    process.env.TZ = timeZone;
    assert.deepEqual(simulated, localTimes());
  });

  test(`${locale} is the default locale, and no more than that`, () => {
    const texts = (named?: string) => [
      [(1234.5).toLocaleString(named), 1234n.toLocaleString(named), new Intl.NumberFormat(named).format(0.5)],
      ["I".toLocaleLowerCase(named), "ä".localeCompare("z", named), Intl.Collator(named).compare("ä", "z")],
      new Date(AT).toLocaleDateString(named, { timeZone: "UTC" }),
    ];
    assert.deepEqual(there(texts), texts(locale));
    assert.deepEqual(
      there(() => texts("de")),
      texts("de"),
    );
  });
}
