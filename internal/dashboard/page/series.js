// An hour of each peer's figures. They are asked for while some view shows them, and then only what is new.

import { signal, useEffect } from './ui.js';
import { get, recorded } from './data.js';

const hour = 3600_000;
const every = 5000;

// A large cluster answers with a few averages of each peer. Newer points do not fit those, so the hour is asked for anew.
const everyCoarse = 30_000;

/**
 * feed makes the figures of all peers, or of one. Its series has, by peer ID, { times, values: { name: […] } }; null before
 * the first answer. Names are those of api/series. Its problem says why there is nothing new, and what to do. Its use keeps
 * the figures up to date while a view is there that calls it.
 */
export function feed(peer = '') {
  const series = signal(null), problem = signal('');
  let users = 0, timer, asking = false, whole = true, coarse = false;

  function use() {
    useEffect(() => {
      if (users++ === 0) ask();
      return () => {
        if (--users === 0) clearTimeout(timer);
      };
    }, [peer]);
  }

  async function ask() {
    clearTimeout(timer);
    if (asking) return;
    asking = true;
    try {
      if (!document.hidden) {
        const had = series.peek() ?? new Map(), from = whole ? 0 : latest(had);
        const query = String(new URLSearchParams({ ...from && { from }, ...peer && { filter: `peer_id=${peer}` } }));
        const answer = await get(query ? `api/series?${query}` : 'api/series');
        const rows = (answer.series ?? []).filter(({ times }) => times.length);
        coarse = answer.width > 0;
        // A peer that was late for earlier answers has points before these.
        whole = coarse || (from > 0 && rows.some(({ peer_id: id }) => !(had.get(id)?.times.at(-1) >= from)));
        series.value = merge(had, rows, !from);
        problem.value = '';
      }
    } catch (err) {
      problem.value = err.message;
    }
    asking = false;
    if (users && !recorded) timer = setTimeout(ask, coarse ? everyCoarse : every);
  }

  return { series, problem, use };
}

/** cluster has the figures of all peers. */
export const cluster = feed();
export const { series, use: useSeries } = cluster;

// latest is the moment after which something may be new. Peers that tell nothing any more do not hold it back.
function latest(all) {
  const ends = [...all.values()].map(({ times }) => times.at(-1));
  const last = Math.max(...ends, 0);
  return Math.min(...ends.filter((at) => at > last - 60_000), last);
}

// merge adds rows to what the page had. Rows of the whole hour replace the points from their first one on.
function merge(had, rows, whole) {
  const all = new Map(had);
  for (const { peer_id: id, times, values } of rows) {
    let old = all.get(id) ?? { times: [], values: {} };
    if (whole) old = earlier(old, times[0]);
    const last = old.times.at(-1) ?? -Infinity;
    const fresh = times.findIndex((at) => at > last);
    if (fresh >= 0) all.set(id, join(old, times.slice(fresh), values, fresh));
  }
  const newest = Math.max(...[...all.values()].map(({ times }) => times.at(-1)), 0);
  for (const [id, { times }] of all) {
    if (times.at(-1) < newest - hour) all.delete(id);
  }
  return all;
}

// earlier is the part of a peer's points before a moment. A peer that has restarted no longer has them itself.
function earlier({ times, values }, moment) {
  const kept = times.filter((at) => at < moment);
  return { times: kept, values: Object.fromEntries(Object.entries(values).map(([name, row]) => [name, row.slice(0, kept.length)])) };
}

// join adds new points to those of a peer, and drops what is older than an hour.
function join(old, times, values, fresh) {
  const end = times.at(-1);
  const drop = old.times.findIndex((at) => at > end - hour);
  const kept = drop < 0 ? [] : old.times.slice(drop);
  const joined = { times: [...kept, ...times], values: {} };
  for (const name of new Set([...Object.keys(old.values), ...Object.keys(values)])) {
    const before = drop < 0 ? [] : old.values[name]?.slice(drop) ?? kept.map(() => null);
    joined.values[name] = [...before, ...values[name]?.slice(fresh) ?? times.map(() => null)];
  }
  return joined;
}

/**
 * grid puts a figure of several peers on the same moments, as charts need it: { times, rows }, with null where a peer
 * has no value. Peers measure at moments of their own, so a step of the grid is the longest time between two of them.
 */
export function grid(all, ids, name) {
  const lines = ids.map((id) => all.get(id)).filter(Boolean);
  const ends = lines.flatMap(({ times }) => [times[0], times.at(-1)]);
  if (!ends.length) return { times: [], rows: [] };
  const step = Math.max(...lines.map(({ times }) => apart(times)), 1000);
  const first = Math.floor(Math.min(...ends) / step), last = Math.floor(Math.max(...ends) / step);
  const times = Array.from({ length: last - first + 1 }, (_, i) => (first + i) * step);
  const rows = ids.map((id) => {
    const row = new Array(times.length).fill(null);
    const { times: at, values } = all.get(id) ?? { times: [], values: {} };
    at.forEach((t, i) => { row[Math.floor(t / step) - first] = values[name]?.[i] ?? null; });
    // One moment without a value is no gap: the points around it came a little too early and too late.
    return row.map((v, i) => (v === null && row[i + 1] != null ? row[i - 1] ?? null : v));
  });
  return { times, rows };
}

// apart is the usual time between two points, as a whole number of seconds.
function apart(times) {
  const gaps = times.slice(1, 60).map((at, i) => at - times[i]).sort((a, b) => a - b);
  return Math.round((gaps[gaps.length >> 1] ?? 0) / 1000) * 1000;
}
