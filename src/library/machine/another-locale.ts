// The methods of JavaScript that depend on the time zone or the locale, as they would work somewhere else. A process
// cannot change its locale, and a worker thread not even its time zone.

const MINUTE_MS = 60_000;

export interface Locale {
  readonly locale: string;
  /** It has no daylight saving time. */
  readonly timeZone: string;
  readonly aheadMs: number;
}

/** The first two never have the same date. Their languages sort, change case and write numbers in different ways. */
export const LOCALES: readonly Locale[] = [
  { locale: "sv-SE", timeZone: "Pacific/Kiritimati", aheadMs: 14 * 60 * MINUTE_MS },
  { locale: "en-US", timeZone: "Pacific/Pago_Pago", aheadMs: -11 * 60 * MINUTE_MS },
  { locale: "tr-TR", timeZone: "Asia/Kolkata", aheadMs: 330 * MINUTE_MS },
];

export type Replacement = readonly [holder: object, name: string, other: unknown];

type Method = (this: unknown, ...given: unknown[]) => unknown;

const UNITS = ["FullYear", "Month", "Date", "Hours", "Minutes", "Seconds", "Milliseconds"];
const FORMATS = [
  "Collator",
  "DateTimeFormat",
  "ListFormat",
  "NumberFormat",
  "PluralRules",
  "RelativeTimeFormat",
];
/** Texts that mean the same time everywhere: a date without a time in ISO 8601, or anything with a zone. */
const ABSOLUTE = /^[+-]?\d{4,6}(-\d\d){0,2}$|[\d ]z|gmt|\but|[ecmp][sd]t|:\d\d(\.\d+)?\s*([ap]m\s*)?[+-]\d/i;

const RealDate = Date;
const { getTimezoneOffset } = RealDate.prototype;

/** Like `Date.parse`. */
export function parseAt({ aheadMs }: Locale, present: DateConstructor): (text: string) => number {
  return (text) => {
    const time = present.parse(text);
    return ABSOLUTE.test(text)
      ? time
      : time - getTimezoneOffset.call(new RealDate(time)) * MINUTE_MS - aheadMs;
  };
}

export function localMethods(place: Locale): Replacement[] {
  return [...timeMethods(place), ...localeMethods(place)];
}

function timeMethods({ aheadMs, timeZone }: Locale): Replacement[] {
  const dates = RealDate.prototype as unknown as Record<string, Method>;
  /** Its UTC is the local time. */
  const shifted = (date: Date) => new RealDate(date.getTime() + aheadMs);
  const offset = new RealDate(Math.abs(aheadMs)).toISOString().slice(11, 16).replace(":", "");
  const text = (date: Date, from: number, to: number): string => {
    if (Number.isNaN(date.getTime())) return "Invalid Date";
    const [weekday, day, month, year, time] = shifted(date).toUTCString().split(/,? /);
    const zone = `GMT${aheadMs < 0 ? "-" : "+"}${offset} (${timeZone})`;
    return [weekday, month, day, year, time, zone].slice(from, to).join(" ");
  };
  const methods: Record<string, (date: Date, given: unknown[]) => unknown> = {
    getTimezoneOffset: (date) => (Number.isNaN(date.getTime()) ? Number.NaN : -aheadMs / MINUTE_MS),
    getDay: (date) => shifted(date).getUTCDay(),
    toDateString: (date) => text(date, 0, 4),
    toTimeString: (date) => text(date, 4, 6),
  };
  for (const unit of UNITS) {
    methods[`get${unit}`] = (date) => dates[`getUTC${unit}`]!.call(shifted(date));
    methods[`set${unit}`] = (date, given) =>
      date.setTime((dates[`setUTC${unit}`]!.apply(shifted(date), given) as number) - aheadMs);
  }
  return Object.entries({ ...methods, toString: (date: Date) => text(date, 0, 6) }).map(([name, method]) => [
    dates,
    name,
    function (this: Date, ...given: unknown[]) {
      return (method as (date: Date, given: unknown[]) => unknown)(this, given);
    },
  ]);
}

function localeMethods({ locale, timeZone }: Locale): Replacement[] {
  /** The locales are the argument at `at`, and the options follow them. */
  const filled = (given: unknown[], at: number): unknown[] => {
    const options = given[at + 1] as { timeZone?: string } | undefined;
    const locales = Array.isArray(given[at]) && given[at].length === 0 ? undefined : given[at];
    const before = at === 0 ? [] : [given[0]];
    return [...before, locales ?? locale, { ...options, timeZone: options?.timeZone ?? timeZone }];
  };
  const replace = (holder: object, name: string, at = 0): Replacement => [
    holder,
    name,
    new Proxy((holder as Record<string, Method>)[name]!, {
      apply: (method, self, given) => Reflect.apply(method, self, filled(given, at)),
      construct: (type, given, target) => Reflect.construct(type, filled(given, at), target),
    }),
  ];
  return [
    ...["toLocaleString", "toLocaleDateString", "toLocaleTimeString"].map((name) =>
      replace(RealDate.prototype, name),
    ),
    ...[Number, BigInt].map(({ prototype }) => replace(prototype, "toLocaleString")),
    ...["toLocaleLowerCase", "toLocaleUpperCase"].map((name) => replace(String.prototype, name)),
    replace(String.prototype, "localeCompare", 1),
    ...FORMATS.map((name) => replace(Intl, name)),
  ];
}
