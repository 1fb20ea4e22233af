// Numbers, sizes and times as people say them. The exact ones belong in a title.

const whole = new Intl.NumberFormat('en-US', { maximumFractionDigits: 0 });

/** count writes a whole number: 12,345. */
export const count = (n) => whole.format(n ?? 0);

/** digits writes a number with about three digits: 0.042, 3.14, 27.1, 1,820. */
export function digits(n) {
  const size = Math.abs(n);
  if (size >= 100 || n === 0) return whole.format(n);
  if (size >= 10) return n.toFixed(1).replace(/\.0$/, '');
  if (size >= 0.1) return n.toFixed(2).replace(/\.?0+$/, '');
  return n.toPrecision(2);
}

const large = [[1e12, ' T'], [1e9, ' G'], [1e6, ' M'], [1e4, ' k']];

/** short writes a number in little room: 9,999, then 12.3 k, 1.2 M. */
export function short(n) {
  for (const [size, unit] of large) {
    if (n >= size) return digits(n / (unit === ' k' ? 1e3 : size)) + unit;
  }
  return whole.format(n ?? 0);
}

const sizes = ['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB'];

/** bytes writes a size as the commands do: 1.2 GiB. */
export function bytes(n) {
  let unit = 0;
  for (n = n ?? 0; n >= 1023.5 && unit < sizes.length - 1; unit++) n /= 1024;
  return `${unit === 0 ? whole.format(n) : digits(n)} ${sizes[unit]}`;
}

/** duration writes nanoseconds: 340 µs, 1.2 s, 12 min 5 s, 3 h 12 min, 2 d 4 h. */
export function duration(ns) {
  if (ns === undefined || ns === null) return '';
  if (ns < 0) return `−${duration(-ns)}`;
  if (ns < 1e3) return `${whole.format(ns)} ns`;
  if (ns < 999.5e3) return `${digits(ns / 1e3)} µs`;
  if (ns < 999.5e6) return `${digits(ns / 1e6)} ms`;
  if (ns < 59.95e9) return `${digits(ns / 1e9)} s`;
  const s = Math.round(ns / 1e9);
  if (s < 3600) return pair(s, 60, 'min', 1, 's');
  if (s < 86400) return pair(s, 3600, 'h', 60, 'min');
  return pair(s, 86400, 'd', 3600, 'h');
}

/** running writes nanoseconds of what goes on: in whole seconds, which the eye can follow. */
export const running = (ns) => (ns < 1e9 ? '< 1 s' : duration(Math.floor(ns / 1e9) * 1e9));

function pair(s, big, bigUnit, small, smallUnit) {
  const rest = Math.floor((s % big) / small);
  return `${Math.floor(s / big)} ${bigUnit}${rest ? ` ${rest} ${smallUnit}` : ''}`;
}

/** known reports whether Go had a time to write: its zero time is in the year 1. */
export const known = (time) => Boolean(time) && !String(time).startsWith('0001-');

/** beyond are the nanoseconds of a time after its whole milliseconds, which Date does not keep. */
const beyond = (time) => Number((/\.\d{3}(\d{1,6})/.exec(time)?.[1] ?? '').padEnd(6, '0'));

/** nanos is the time between two moments in nanoseconds. If the later one is missing it is now. */
export function nanos(from, to, now = Date.now()) {
  if (!known(to)) return (now - Date.parse(from)) * 1e6;
  return (Date.parse(to) - Date.parse(from)) * 1e6 + beyond(to) - beyond(from);
}

/** ago writes how long something is past: 12 s ago; after a day the date. */
export function ago(time, now = Date.now()) {
  const at = new Date(time);
  const s = (now - at) / 1000;
  if (s < 1) return 'now';
  if (s < 60) return `${Math.floor(s)} s ago`;
  if (s < 3600) return `${Math.floor(s / 60)} min ago`;
  if (s < 86400) return `${Math.floor(s / 3600)} h ago`;
  return day(time);
}

/** day writes a moment with its date: 17 Dec, 14:02. */
export const day = (time) => new Date(time).toLocaleDateString('en-GB', { day: 'numeric', month: 'short', hour: '2-digit', minute: '2-digit' });

const two = (n) => String(n).padStart(2, '0');

/** clock writes the time of the day: 14:02:11. */
export function clock(time) {
  const t = new Date(time);
  return `${two(t.getHours())}:${two(t.getMinutes())}:${two(t.getSeconds())}`;
}

/** exact writes a moment with its date and milliseconds, in the reader's time zone. */
export function exact(time) {
  const t = new Date(time);
  const day = `${t.getFullYear()}-${two(t.getMonth() + 1)}-${two(t.getDate())}`;
  return `${day} ${clock(t)}.${String(t.getMilliseconds()).padStart(3, '0')}`;
}

/** plural writes a count with its noun: 1 task, 12,345 tasks. */
export const plural = (n, one, many = `${one}s`) => `${count(n)} ${n === 1 ? one : many}`;

/** shape writes the resources that a task wants: 2 CPU, 1 GPU. Memory comes in bytes. */
export function shape(resources) {
  const parts = Object.entries(resources ?? {}).filter(([, n]) => n > 0).sort(([a], [b]) => (a < b ? -1 : 1));
  return parts.map(([name, n]) => (name === 'memory' ? `${bytes(n)} memory` : `${digits(n)} ${name}`)).join(', ');
}

/** packageOf is the part of a function's name up to its last dot. A name such as lr=0.01 has none. */
export const packageOf = (name) => /^[\w./<>()*-]+\.(?=[A-Za-z_<][^\s.=]*$)/.exec(name)?.[0] ?? '';
