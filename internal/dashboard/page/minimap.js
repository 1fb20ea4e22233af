// The hour above the stream, or the whole time of a job: how much ran when, and which part of it is seen.

import { html, useEffect, useMemo, useRef } from './ui.js';
import { paint, painted } from './colors.js';
import { live, recorded, useAnswer } from './data.js';
import { clock, duration, known } from './format.js';
import { arrange, firstAfter, kinds } from './lanes.js';
import { grid, series, useSeries } from './series.js';

const hour = 3600_000;
const columns = 300; // of a job's whole time

// sum adds a figure of all peers up, for each moment.
function sum(all, name) {
  const { times, rows } = grid(all, [...all.keys()], name);
  return { times, values: times.map((_, i) => rows.reduce((total, row) => total + (row[i] ?? 0), 0)) };
}

// useCluster is how much ran in the last hour, or in all that is known if somebody looks further back.
function useCluster(scope) {
  useSeries();
  const shown = scope.shown.value, figures = series.value, last = scope.now();
  const oldest = scope.first || last - hour;
  const [running, failed] = useMemo(() => (figures ? [sum(figures, 'running'), sum(figures, 'failed')] : []), [figures]);
  return { first: shown && shown.from < last - hour ? oldest : Math.max(oldest, last - hour), last, running, failed };
}

// useJob is how many workers a job had, from its first moment on: what else ran then has no part in it.
function useJob(scope) {
  const row = live.jobs.value?.rows.find((j) => j.job_id === scope.job);
  const first = row ? Date.parse(row.start_time) : scope.first || scope.now() - hour;
  const over = known(row?.end_time);
  const query = new URLSearchParams({ job: scope.job, from: first, ...over && { to: Date.parse(row.end_time) + 1 }, width: columns });
  const { value } = useAnswer(`api/stream?${query}`, over ? 0 : 5000).value;
  const figures = useMemo(() => value && workers(arrange(value, []), Date.parse(value.from), Date.parse(value.to)), [value]);
  return { first, last: over ? Math.max(Date.parse(row.end_time), first + 100) : scope.now(), ...figures };
}

// workers counts those that ran something, and what failed, in each of so many parts of a stretch.
function workers(scene, from, to) {
  const step = (to - from) / columns;
  const times = Array.from({ length: columns }, (_, i) => from + i * step);
  const running = times.map(() => 0), failed = times.map(() => 0);
  for (const { runs } of scene.groups.flatMap((group) => group.workers)) {
    for (let i = firstAfter(runs, from); i < runs.n; i++) {
      const left = Math.max((runs.from[i] - from) / step, 0), right = Math.min((runs.to[i] - from) / step, columns);
      for (let x = Math.floor(left); x < right; x++) running[x] += (Math.min(right, x + 1) - Math.max(left, x)) * runs.busy[i];
      if (runs.kind[i] === kinds.failed) failed[Math.min(Math.max(Math.floor(right), 0), columns - 1)]++;
    }
  }
  return { running: { times, values: running }, failed: { times, values: failed } };
}

/** Minimap shows the last hour, or the whole time of a job. A drag moves what is seen. */
export function Minimap({ scope }) {
  const canvas = useRef();
  const { first, last, running, failed } = scope.job ? useJob(scope) : useCluster(scope); // a scope keeps its job
  const shown = scope.shown.value, colors = painted.value;
  useEffect(() => {
    if (canvas.current && shown) draw(canvas.current, { running, failed }, { first, last }, shown);
  }, [running, failed, shown, colors]);
  if (!shown) return html`<div class="minimap"></div>`;

  const jump = (event) => {
    if (event.type === 'pointermove' && !event.buttons) return;
    event.currentTarget.setPointerCapture(event.pointerId);
    const box = event.currentTarget.getBoundingClientRect();
    const at = first + (event.clientX - box.left) / box.width * (last - first);
    scope.show({ from: at - scope.length / 2, to: at + scope.length / 2 });
  };
  const still = recorded || last < scope.now() - 1000; // nothing is added any more
  const text = `Showing ${clock(shown.from)} to ${clock(shown.to)}, of ${duration((last - first) * 1e6)}`;
  return html`<div class="minimap" title=${text}>
    <canvas ref=${canvas} role="img" aria-label=${text} onPointerDown=${jump} onPointerMove=${jump}></canvas>
    <span>${still ? clock(first) : `${duration((last - first) * 1e6)} ago`}</span><span>${still ? clock(last) : 'now'}</span>
  </div>`;
}

function draw(canvas, { running, failed }, { first, last }, shown) {
  const ratio = devicePixelRatio || 1;
  const [width, height] = [canvas.width, canvas.height] = [canvas.clientWidth * ratio, canvas.clientHeight * ratio].map(Math.round);
  const context = canvas.getContext('2d');
  const x = (at) => (at - first) / (last - first) * width;
  if (running) {
    const { times, values } = running;
    const top = Math.max(...values, 1);
    context.fillStyle = paint('--running');
    context.globalAlpha = 0.55;
    times.forEach((at, i) => {
      const high = Math.ceil(values[i] / top * (height - 2 * ratio));
      const left = Math.round(x(at)); // whole pixels have no seams
      if (high) context.fillRect(left, height - high, Math.max(Math.round(x(times[i + 1] ?? last)) - left, 1), high);
    });
    context.globalAlpha = 1;
    context.fillStyle = paint('--failed');
    failed.times.forEach((at, i) => {
      if (failed.values[i] > 0) context.fillRect(x(at), 0, Math.max(1.5 * ratio, 1), 4 * ratio);
    });
  }
  const left = Math.min(x(shown.from), width - 4 * ratio), wide = Math.max(x(shown.to) - x(shown.from), 4 * ratio);
  context.fillStyle = context.strokeStyle = paint('--accent');
  context.globalAlpha = 0.16;
  context.fillRect(left, 0, wide, height);
  context.globalAlpha = 1;
  context.lineWidth = 1.5 * ratio;
  context.strokeRect(left + ratio, ratio, wide - 2 * ratio, height - 2 * ratio);
}
