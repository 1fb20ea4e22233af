// A colour for each function, the same in every view.

import { signal } from './ui.js';

/** hues is how many colours there are for functions: --f0 to --f7 in style.css. */
export const hues = 8;

function hash(text) {
  let h = 2166136261;
  for (let i = 0; i < text.length; i++) h = Math.imul(h ^ text.charCodeAt(i), 16777619);
  return (h ^ (h >>> 15)) >>> 0;
}

const given = signal(new Map()); // hues by function

/** hue is the number of a function's colour. */
export const hue = (name) => given.value.get(name) ?? hash(name) % hues;

/**
 * meet gives the functions that are seen together their colours, from rows with func_name and job_id. They come from the
 * names alone, so that they are the same tomorrow. Where two would have the same one, the second has another: a free
 * one, or else one that its job does not have.
 */
export function meet(rows) {
  const jobs = new Map(); // by function
  for (const { func_name: name, job_id: job = '' } of rows) jobs.set(name, [...jobs.get(name) ?? ['all'], job]);
  const all = [...jobs.keys()].sort((a, b) => hash(a) - hash(b) || (a < b ? -1 : 1));
  const next = new Map(), used = new Map(); // how many functions of a job have each colour
  const users = (job, n) => used.get(job)?.[n] ?? 0;
  const give = (name, n) => {
    next.set(name, n);
    for (const job of jobs.get(name)) {
      if (!used.has(job)) used.set(job, new Array(hues).fill(0));
      used.get(job)[n]++;
    }
  };
  for (const name of all) if (!users('all', hash(name) % hues)) give(name, hash(name) % hues);
  for (const name of all.filter((name) => !next.has(name))) {
    const cost = (n) => jobs.get(name).reduce((sum, job) => sum + users(job, n) * (job === 'all' ? 1 : 1000), 0);
    let best = hash(name) % hues;
    for (let i = 1; i < hues; i++) {
      const n = (hash(name) + i) % hues;
      if (cost(n) < cost(best)) best = n;
    }
    give(name, best);
  }
  const old = given.peek();
  if (next.size === old.size && all.every((name) => next.get(name) === old.get(name))) return;
  given.value = next;
  painted.value++;
}

/** theme is 'light', 'dark', or '' for what the system has. */
export const theme = signal(remembered());

/** painted changes when colours do: what is drawn on a canvas is to be drawn again. */
export const painted = signal(0);

function remembered() {
  try {
    return localStorage.getItem('theme') ?? '';
  } catch {
    return ''; // a report that was opened from a file may have no storage
  }
}

/** setTheme changes it, and remembers it for the next visit. */
export function setTheme(name) {
  theme.value = name;
  try {
    localStorage.setItem('theme', name);
  } catch { /* as above */ }
  applyTheme();
}

/** applyTheme shows the theme. */
export function applyTheme() {
  document.documentElement.dataset.theme = theme.value;
  painted.value++;
}

matchMedia('(prefers-color-scheme: dark)').addEventListener('change', () => painted.value++);

/** paint is what a colour of style.css is now, by its name: paint('--f3') for a canvas. */
export function paint(name) {
  const probe = document.createElement('i');
  probe.style.color = `var(${name})`;
  document.body.append(probe);
  const color = getComputedStyle(probe).color;
  probe.remove();
  return color;
}
