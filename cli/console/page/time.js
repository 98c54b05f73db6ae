// Formats times and durations. A moment is given in milliseconds since the Unix epoch.

export const SECOND = 1000, MINUTE = 60 * SECOND, HOUR = 60 * MINUTE, DAY = 24 * HOUR;
const NAME = "e2l-zone";

export const isLocal = () => localStorage.getItem(NAME) === "local";
export const setLocal = (local) => localStorage.setItem(NAME, local ? "local" : "utc");
export const zone = () => (isLocal() ? Intl.DateTimeFormat().resolvedOptions().timeZone : "UTC");

// Shifts a moment so that its UTC fields show the time in the chosen zone.
const shown = (moment) => new Date(isLocal() ? moment - new Date(moment).getTimezoneOffset() * MINUTE : moment);

export function stamp(moment, parts = 19) {
  return Number.isFinite(moment) ? shown(moment).toISOString().slice(0, parts).replace("T", " ") : "";
}

export const clock = (moment) => stamp(moment).slice(11);

// Returns the start of a moment's day, or of the day `later` days after it. Not every local day has 24 hours.
export function dayOf(moment, later = 0) {
  if (!isLocal()) return (Math.floor(moment / DAY) + later) * DAY;
  const date = new Date(moment);
  return new Date(date.getFullYear(), date.getMonth(), date.getDate() + later).getTime();
}

// Returns the start of a moment's month, or of the month `later` months after it.
export function monthOf(moment, later = 0) {
  const date = shown(moment);
  const [year, month] = [date.getUTCFullYear(), date.getUTCMonth() + later];
  return isLocal() ? new Date(year, month, 1).getTime() : Date.UTC(year, month, 1);
}

// Returns the chosen zone's offset from UTC at a moment, in milliseconds.
export const offsetAt = (moment) => shown(moment) - new Date(moment);

// Formats a duration in its two largest units: `2 d 3 h`, `5 min 7 s`.
export function span(exact) {
  // Rounded to seconds, as `e2l usage` does.
  const length = exact < SECOND ? exact : Math.round(exact / SECOND) * SECOND;
  const units = [["d", DAY], ["h", HOUR], ["min", MINUTE], ["s", SECOND]];
  const first = units.findIndex(([, size]) => length >= size);
  if (first < 0) return `${Math.max(0, Math.round(length))} ms`;
  const [name, size] = units[first];
  const whole = Math.floor(length / size);
  const [below, part] = units[first + 1] ?? [];
  const rest = below ? Math.floor((length % size) / part) : 0;
  return `${whole} ${name}${rest ? ` ${rest} ${below}` : ""}`;
}

// Converts between a moment and the text of a date input, in the chosen zone.
export const typed = (moment) => stamp(moment).replace(" ", "T");
export const parse = (text) => (isLocal() ? new Date(text).getTime() : Date.parse(`${text}Z`));
