// What the stream draws, made ready for it: lanes in order, and their bars as plain numbers.

/** Kinds of bars, as numbers. */
export const kinds = { ran: 0, failed: 1, running: 2, waited: 3, span: 4, transfer: 5 };

/**
 * arrange makes an answer of api/stream ready to be drawn. Peers that did nothing have no lane in it; `peers`
 * ([{ id, name }], in the order to show) gives them one, so that their idle time is seen.
 */
export function arrange(stream, peers) {
  const origin = Date.parse(stream.from);
  const groups = new Map(peers.map(({ id, name }) => [id, { id, name, transfers: null, workers: [] }]));
  for (const lane of stream.lanes ?? []) {
    let group = groups.get(lane.peer_id);
    if (!group) groups.set(lane.peer_id, group = { id: lane.peer_id, name: '', transfers: null, workers: [] });
    const ready = pack(lane, origin);
    if (lane.pid) group.workers.push(ready);
    else group.transfers = ready;
  }
  for (const group of groups.values()) {
    group.workers.sort((a, b) => a.pid - b.pid);
    group.idle = group.workers.length === 0;
    if (group.idle) group.workers.push(pack({ peer_id: group.id, pid: 0, bars: [] }, origin));
  }
  return { origin, functions: stream.functions ?? [], groups: [...groups.values()] };
}

// pack turns the bars of a lane into numbers. What happens inside of a run, a wait or a named stretch, is apart:
// it is drawn over the runs.
function pack(lane, origin) {
  const runs = [], inside = [];
  for (const bar of lane.bars ?? []) (bar.k === 'waited' || bar.k === 'span' ? inside : runs).push(bar);
  return { peer: lane.peer_id, pid: lane.pid ?? 0, runs: columns(runs, origin), inside: columns(inside, origin) };
}

function columns(bars, origin) {
  bars.sort((a, b) => a.s - b.s);
  const n = bars.length;
  const c = {
    bars, n, from: new Float64Array(n), to: new Float64Array(n), reach: new Float64Array(n),
    kind: new Uint8Array(n), func: new Int32Array(n), busy: new Float32Array(n),
  };
  let reach = -Infinity;
  for (let i = 0; i < n; i++) {
    const bar = bars[i];
    c.from[i] = origin + bar.s / 1000;
    c.to[i] = origin + bar.e / 1000;
    c.reach[i] = reach = Math.max(reach, c.to[i]);
    c.kind[i] = kinds[bar.k] ?? kinds.ran;
    c.func[i] = bar.f;
    c.busy[i] = bar.n > 1 ? bar.b ?? 1 : 1;
  }
  return c;
}

/** firstAfter is the first of a lane's bars that may end after a moment. */
export function firstAfter(c, at) {
  let low = 0, high = c.n;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (c.reach[middle] > at) high = middle;
    else low = middle + 1;
  }
  return low;
}

/** barAt is the bar at a moment, or the nearest one within `slack` milliseconds. */
export function barAt(c, at, slack) {
  let best = null, distance = slack;
  for (let i = firstAfter(c, at - slack); i < c.n && c.from[i] <= at + slack; i++) {
    const away = Math.max(c.from[i] - at, at - c.to[i], 0);
    if (away <= distance) [best, distance] = [c.bars[i], away];
  }
  return best;
}

const gap = 7, least = 7, most = 30; // heights in pixels of the page

/**
 * layout places the lanes below one another, as high as the room allows: each group gets `top`, `height` and
 * `first`, where its workers begin. It returns the height of a worker's lane and of all.
 */
export function layout(groups, room) {
  const workers = groups.reduce((sum, group) => sum + group.workers.length, 0);
  // The row of transfers is about as high as a lane, if there are any.
  const thin = groups.some((group) => group.transfers) ? Math.max(least, Math.min(16, Math.floor(room / (workers + 2 * groups.length)))) : 4;
  const lane = Math.max(least, Math.min(most, Math.floor((room - groups.length * (gap + thin)) / workers)));
  let top = 0;
  for (const group of groups) {
    group.top = top;
    group.first = top + thin + 1;
    group.height = Math.max(thin + 1 + group.workers.length * lane, 14);
    top += group.height + gap;
  }
  return { lane, thin, height: top };
}

/** laneAt is the group and the lane at a height. */
export function laneAt(groups, place, y) {
  const group = groups.find(({ top, height }) => y >= top && y < top + height);
  if (!group) return null;
  if (y < group.first) return { group, lane: group.transfers };
  return { group, lane: group.workers[Math.floor((y - group.first) / place.lane)] ?? null };
}

/**
 * totals adds up what each function did in a stretch: most time first. Text and legend are made of them. Attempts that
 * are drawn as one all count for the function that took most of the time: `rough` says that there are some.
 */
export function totals(scene, { from, to }) {
  const sums = scene.functions.map((name, id) => ({ id, name, tasks: 0, failed: 0, busy: 0, rough: false }));
  for (const group of scene.groups) {
    for (const { runs } of group.workers) {
      for (let i = firstAfter(runs, from); i < runs.n && runs.from[i] < to; i++) {
        const sum = sums[runs.func[i]];
        if (!sum) continue;
        const n = runs.bars[i].n ?? 1;
        sum.tasks += n;
        sum.rough ||= n > 1;
        if (runs.kind[i] === kinds.failed) sum.failed++;
        sum.busy += (Math.min(runs.to[i], to) - Math.max(runs.from[i], from)) * runs.busy[i];
      }
    }
  }
  return sums.filter(({ tasks }) => tasks).sort((a, b) => b.busy - a.busy || (a.name < b.name ? -1 : 1));
}

/** received sums up each peer's incoming transfers that touch a range. Overlapping ones count once for `busy`, in milliseconds. */
export function received(scene, { from, to }) {
  return scene.groups.filter((group) => group.transfers).map(({ id, transfers: { runs } }) => {
    const sum = { id, objects: 0, size: 0, busy: 0 };
    let counted = -Infinity;
    for (let i = firstAfter(runs, from); i < runs.n && runs.from[i] < to; i++) {
      sum.objects += runs.bars[i].n ?? 1;
      sum.size += runs.bars[i].bytes ?? 0;
      sum.busy += Math.max(0, runs.to[i] - Math.max(runs.from[i], counted)) * Math.min(runs.busy[i], 1);
      counted = Math.max(counted, runs.to[i]);
    }
    return sum;
  }).filter(({ busy }) => busy > 0).sort((a, b) => b.busy - a.busy);
}
