// The time zone of SQL's 'localtime' and 'utc'. When a program sets `process.env.TZ`, `Date` follows only in the main
// thread and in threads that start later. A new `Intl.DateTimeFormat` follows in all of them.

const FIELDS: Intl.DateTimeFormatOptions = {
  year: "numeric",
  month: "numeric",
  day: "numeric",
  hour: "numeric",
  minute: "numeric",
  second: "numeric",
  hourCycle: "h23",
};

export class LocalTime {
  #format: Intl.DateTimeFormat | undefined;

  /** Call this before each statement. Only a statement that needs the zone pays for looking it up. */
  forgetZone(): void {
    this.#format = undefined;
  }

  /** The first fields of C's `struct tm`, which are all that SQLite reads. */
  fieldsOf(seconds: bigint): number[] {
    this.#format ??= new Intl.DateTimeFormat("en-US", FIELDS);
    const parts = this.#format.formatToParts(1000 * Number(seconds));
    const field = (wanted: Intl.DateTimeFormatPartTypes): number =>
      Number(parts.find(({ type }) => type === wanted)!.value);
    return [
      field("second"),
      field("minute"),
      field("hour"),
      field("day"),
      field("month") - 1,
      field("year") - 1900,
    ];
  }
}
