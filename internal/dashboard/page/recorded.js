// The answers of a report, which were recorded when it was made. Each is whole, whatever was asked for.

import { known, nanos } from './format.js';

/** recorded has them by their paths; null on a page that a peer answers. */
export const recorded = JSON.parse(document.getElementById('recorded')?.textContent ?? 'null');

/** look gives the recorded answer for a path. It throws an Error if the report has none. */
export function look(path) {
  const [name, query] = path.split('?', 2);
  if (['api/tasks', 'api/actors', 'api/placement_groups'].includes(name)) return list(name, new URLSearchParams(query));
  if (name in recorded) return recorded[name];
  const row = name.startsWith('api/task/') && recorded['api/tasks']?.rows.find((r) => name.endsWith(r.task_id) && !r.retried && !r.rerun);
  if (row) return { task: row, decisions: ['The report has no details of this task. It keeps them for a sample of failed, slow and typical tasks.'] };
  throw new Error('This is not in the report. Use raygo dashboard while the cluster runs');
}

/** text is a column's value as filters have it. */
function text(value) {
  if (value === undefined || value === null) return '';
  return typeof value === 'object' ? JSON.stringify(value) : String(value);
}

/** meets reports whether a row passes a filter: column=value or column!=value. */
function meets(row, filter) {
  const [, name, not, value] = /^([^=!]*)(!?)=(.*)$/s.exec(filter) ?? [];
  return (text(row[name]) === value) !== (not === '!');
}

const took = (r) => (known(r.start_time) ? nanos(r.start_time, r.end_time, Date.parse(recorded['api/status']?.time)) : 0);

/** list filters and pages the recorded rows as a peer does. */
function list(name, query) {
  const answer = recorded[name] ?? { rows: [], total: 0 };
  const filters = query.getAll('filter');
  const rows = answer.rows.filter((row) => filters.every((filter) => meets(row, filter)));
  if (query.get('sort')) rows.sort((a, b) => took(b) - took(a));
  const from = Number(query.get('page') ?? 0);
  const end = from + Number(query.get('limit') ?? 100);
  return {
    ...answer, rows: rows.slice(from, end), total: filters.length ? rows.length : answer.total, truncated: rows.length > end, next: rows.length > end ? String(end) : '',
  };
}
