// The stretch of time that the stream shows: { from, to } in Unix milliseconds.

const shortest = 0.02; // of a stretch: 20 µs

/** zoom makes a stretch longer by a factor, or shorter; the moment `at` stays where it is. */
export function zoom(span, factor, at) {
  const length = span.to - span.from;
  const k = Math.max(factor, shortest / length);
  return { from: at - (at - span.from) * k, to: at + (span.to - at) * k };
}

/** shift moves a stretch by some milliseconds. */
export const shift = (span, by) => ({ from: span.from + by, to: span.to + by });

/** within keeps a stretch inside of what is known, with its length if there is room for that. */
export function within({ from, to }, first, last) {
  if (to - from >= last - first) return { from: first, to: last };
  if (from < first) return { from: first, to: first + to - from };
  if (to > last) return { from: last - (to - from), to: last };
  return { from, to };
}

const second = 1000, minute = 60 * second, hour = 60 * minute, day = 24 * hour;
const steps = [
  ...[1e-3, 1e-2, 1e-1, 1, 10, 100].flatMap((n) => [n, 2 * n, 5 * n]),
  ...[1, 2, 5, 10, 15, 30].map((n) => n * second), ...[1, 2, 5, 10, 15, 30].map((n) => n * minute),
  ...[1, 2, 3, 6, 12].map((n) => n * hour), ...[1, 2, 7, 14].map((n) => n * day),
];

/** ticks gives the round moments of a stretch, at least `gap` milliseconds apart: [{ at, text }]. */
export function ticks({ from, to }, gap) {
  const step = steps.find((n) => n >= gap) ?? steps.at(-1);
  const zone = -new Date(from).getTimezoneOffset() * minute; // days and hours are round where the reader is
  const list = [];
  for (let n = Math.ceil((from + zone) / step); n * step - zone <= to; n++) {
    list.push({ at: n * step - zone, text: label(n * step - zone, step) });
  }
  return list;
}

const two = (n) => String(n).padStart(2, '0');

function label(at, step) {
  const t = new Date(at + step / 1000); // rounding may have put it just before the moment
  if (step >= day) return t.toLocaleDateString('en-GB', { day: 'numeric', month: 'short' });
  const time = `${two(t.getHours())}:${two(t.getMinutes())}`;
  if (step >= minute) return time;
  if (step >= second) return `${time}:${two(t.getSeconds())}`;
  const digits = step >= 1 ? 3 : 6; // of microseconds, the hour and the minute have no room
  const part = (at / second - Math.floor((at + step / 1000) / second)).toFixed(digits).slice(1);
  return `${digits === 3 ? `${time}:` : ''}${two(t.getSeconds())}${part}${digits === 3 ? '' : ' s'}`;
}
