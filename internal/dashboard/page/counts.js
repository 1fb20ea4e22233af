// What became of the tasks of each function, added up over jobs.

import { computed } from './ui.js';
import { live } from './data.js';
import { merge } from './histogram.js';
import { sum } from './parts.js';

/** grouped has one row for each function, over all jobs of the answer's rows that rows gives. */
export function grouped(rows) {
  const made = new Map(); // the rows before, by name: one whose parts are the same is the same
  return computed(() => {
    const groups = new Map();
    for (const row of rows()) {
      if (!groups.has(row.func_name)) groups.set(row.func_name, []);
      groups.get(row.func_name).push(row);
    }
    for (const name of made.keys()) {
      if (!groups.has(name)) made.delete(name);
    }
    return [...groups].map(([name, parts]) => {
      const before = made.get(name);
      if (before?.parts.length === parts.length && parts.every((p, i) => p === before.parts[i])) return before;
      const row = together(name, parts);
      made.set(name, row);
      return row;
    });
  });
}

/** byFunction has one row for each function that is known. */
export const byFunction = grouped(() => live.functions.value?.functions ?? []);

/** total is what the peers count of all functions: sum's figures, and the answer's others. */
export const total = computed(() => {
  const all = live.functions.value?.all ?? {};
  return { ...all, ...sum(all.state_counts) };
});

function together(name, parts) {
  const counts = {};
  for (const part of parts) {
    for (const [state, n] of Object.entries(part.state_counts ?? {})) counts[state] = (counts[state] ?? 0) + n;
  }
  const add = (name) => parts.reduce((all, part) => all + (part[name] ?? 0), 0);
  return {
    name,
    parts,
    of: sum(counts),
    rate: add('per_second'),
    run: merge(parts.map((part) => part.run)),
    wait: merge(parts.map((part) => part.wait)),
  };
}

const isBusy = (row) => row.of.running + row.of.waiting > 0;

/** busyFirst has what runs or waits before what is over, and large ones first. Rows seldom change places so. */
export const busyFirst = (a, b) => isBusy(b) - isBusy(a) || b.of.total - a.of.total || (a.name < b.name ? -1 : 1);
