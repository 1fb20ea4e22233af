// The last minute in small, for the start page: what workers did, or peers where there are too many workers.

import { html, useEffect, useMemo, useRef } from './ui.js';
import { painted } from './colors.js';
import { live, recorded, useAnswer } from './data.js';
import { Inks, shade } from './ink.js';
import { arrange, firstAfter, kinds } from './lanes.js';
import { Pixels } from './pixels.js';
import { to } from './route.js';

const high = 190, least = 3, most = 14; // heights of the picture and of its lanes, in pixels of the page
const every = 3000;
const bars = 20_000; // about as many are asked for at most: a start page is left open

/** StreamNow is a picture of the last minute, or of all that a report has. It leads to the stream. */
export function StreamNow({ job }) {
  const canvas = useRef();
  const workers = live.status.value?.nodes.rows.reduce((sum, n) => sum + (n.workers ?? 0), 0) ?? 0;
  // Only a much greater cluster is asked for less: each width is another question.
  const width = Math.max(40, Math.min(300, 2 ** Math.floor(Math.log2(bars / Math.max(workers, 1)))));
  const query = new URLSearchParams({ width, ...job && { job } });
  const answer = useAnswer(`api/stream?${query}`, every).value.value;
  const scene = useMemo(() => (answer ? arrange(answer, []) : null), [answer]);
  const colors = painted.value;
  useEffect(() => {
    if (!canvas.current) return undefined;
    const paint = () => draw(canvas.current, scene, Date.parse(answer.from), Date.parse(answer.to));
    const size = new ResizeObserver(paint); // it paints at once, too
    size.observe(canvas.current.parentElement);
    return () => size.disconnect();
  }, [scene, colors]);
  if (!scene?.groups.some((group) => group.workers.some(({ runs }) => runs.n))) return null; // nothing ran
  const over = recorded || Date.parse(live.status.value?.time) - Date.parse(answer.to) > 20_000; // of a job that ended it is the whole time
  const text = over ? 'Worker activity' : 'The last minute';
  return html`<section class="part">
    <div class="head"><h2>${text}</h2><span class="soft">each line is a ${each(scene)}, coloured by what it ran${transfersOf(scene).length > 0 && '; transfers are orange'}</span><a class="more" href=${to('stream')}>Stream</a></div>
    <a class="sheet minute" href=${to('stream')} aria-label=${`${text}: see the stream`}><canvas ref=${canvas}></canvas></a>
  </section>`;
}

const fits = (scene) => scene.groups.reduce((sum, group) => sum + group.workers.length, 0) * least <= high;
const transfersOf = (scene) => scene.groups.map((group) => group.transfers).filter(Boolean);
const each = (scene) => (fits(scene) ? 'worker' : 'peer');

function draw(canvas, scene, from, end) {
  const work = fits(scene) ? scene.groups.flatMap((group) => group.workers.map((lane) => [lane])) : scene.groups.map((group) => group.workers);
  const transfers = transfersOf(scene); // those to all peers share the first line
  const rows = transfers.length ? [transfers, ...work] : work;
  const ratio = Math.min(devicePixelRatio || 1, 2);
  const lane = Math.max(least, Math.min(most, Math.floor(high / rows.length)));
  const tall = Math.round(lane * ratio), line = lane > least ? Math.round(ratio) : 0;
  const pixels = new Pixels(Math.max(1, Math.round(canvas.clientWidth * ratio)), rows.length * tall);
  const inks = new Inks();
  const colors = inks.of(scene.functions);
  pixels.words.fill(inks.ground);
  rows.forEach((lanes, i) => {
    const { id, busy, failed } = columns(lanes, from, end, pixels.width);
    for (let x = 0; x < pixels.width; x++) {
      if (lanes === transfers) pixels.line[x] = busy[x] * lanes.length > 0.1 ? inks.transfer : inks.ground;
      else pixels.line[x] = failed[x] ? inks.failed : busy[x] > 0.02 && colors[id[x]] ? colors[id[x]].shades[shade(busy[x])] : inks.lane;
    }
    pixels.put(0, i * tall, tall - line);
  });
  [canvas.width, canvas.height] = [pixels.width, pixels.height];
  canvas.style.height = `${rows.length * lane}px`;
  canvas.getContext('2d').putImageData(pixels.image, 0, 0);
}

// columns says for each column how busy some workers were together, which function had the most of their time, and
// whether something failed. A function wins if it outweighs the others; of many small ones it may be any.
function columns(lanes, from, end, width) {
  const id = new Int32Array(width).fill(-1), weight = new Float32Array(width), busy = new Float32Array(width);
  const failed = new Uint8Array(width);
  const scale = width / (end - from);
  for (const { runs } of lanes) {
    for (let i = firstAfter(runs, from); i < runs.n && runs.from[i] < end; i++) {
      const left = Math.max((runs.from[i] - from) * scale, 0), right = Math.min((runs.to[i] - from) * scale, width);
      for (let x = Math.floor(left); x < right; x++) {
        const part = (Math.min(right, x + 1) - Math.max(left, x)) * runs.busy[i];
        busy[x] += part / lanes.length;
        if (id[x] === runs.func[i]) weight[x] += part;
        else if (weight[x] >= part) weight[x] -= part;
        else [id[x], weight[x]] = [runs.func[i], part - weight[x]];
      }
      if (runs.kind[i] === kinds.failed) failed.fill(1, Math.max(0, Math.floor(right) - 2), Math.min(Math.floor(right) + 1, width));
    }
  }
  return { id, busy, failed };
}
