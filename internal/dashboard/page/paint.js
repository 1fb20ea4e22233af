// Draws the stream. All that it needs comes as arguments, so a test can draw what it likes.

import { shade } from './ink.js';
import { drawCrosses, drawLabels, drawNames } from './labels.js';
import { firstAfter, kinds } from './lanes.js';
import { marks } from './times.js';

/**
 * draw paints one picture. `view` has the stretch of time (from, to), the size in device pixels (width, height),
 * the room for names at the left (gutter), how far the lanes are scrolled (top) and placed (place), which
 * functions are chosen (a Set, or null for all), the bar below the pointer (hover), the present (now), the
 * oldest moment that is known (first), and the state of peers by ID (states). `pixels` are of the same size.
 */
export function draw(context, pixels, scene, inks, view) {
  const { width, height, gutter, ratio, from, to, now, first } = view;
  const pen = {
    pixels, inks, view,
    colors: inks.of(scene.functions), names: scene.functions,
    scale: (width - gutter) / (to - from),
    high: Math.round(view.place.lane * ratio), thin: Math.round(view.place.thin * ratio),
    lines: marks(view).map(({ x }) => x).filter((x) => x < width),
    ends: [], crosses: [], labels: [],
  };
  const seen = scene.groups.filter((group) => group.top + group.height > view.top && group.top < view.top + height / ratio);
  pixels.words.fill(inks.ground);
  const low = Math.min((view.place.height - view.top) * ratio, height); // where the last lane ends
  for (const x of pen.lines) pixels.block(x, 0, 1, low, inks.line);
  for (const group of seen) drawGroup(pen, group);
  // Before the oldest moment that is known, and after the present, there is no idle time either.
  if (first > from) pixels.block(gutter, 0, edge(pen, Math.min(first, to)) - gutter, height, inks.ground);
  if (now < to) pixels.block(edge(pen, Math.max(now, from)), 0, width, height, inks.ground);

  context.putImageData(pixels.image, 0, 0);
  drawCrosses(context, pen);
  drawLabels(context, pen);
  drawNames(context, seen, inks, view);
}

function drawGroup(pen, group) {
  const { pixels, inks, view, high, thin } = pen;
  const { ratio, gutter, height } = view;
  const place = (y) => Math.round((y - view.top) * ratio);
  if (group.transfers) {
    drawGround(pen, inks.ground);
    drawRuns(pen, group.transfers.runs, place(group.top), thin);
    pixels.put(gutter, place(group.top), thin);
  }
  const line = high > 8 * ratio ? Math.round(ratio) : 1; // between lanes
  const first = place(group.first);
  group.workers.forEach((lane, i) => {
    const y = first + i * high, tall = high - line;
    if (y + high < 0 || y > height) return;
    const labels = pen.labels.length;
    drawGround(pen, inks.lane);
    drawRuns(pen, lane.runs, y, tall);
    pixels.put(gutter, y, tall);
    drawInside(pen, lane.inside, y, tall, labels);
    drawFailed(pen, y, tall, labels);
  });
}

// drawGround is a lane in which nothing happens.
function drawGround({ pixels, view, lines, inks }, color) {
  pixels.span(view.gutter, view.width, color);
  for (const x of lines) pixels.line[x] = inks.line;
}

const edge = (pen, at) => pen.view.gutter + Math.round((at - pen.view.from) * pen.scale);

// drawRuns draws the runs of a lane. What ends before the pixel where the last one ended is seen already.
function drawRuns(pen, c, y, high) {
  const { pixels, inks, view, colors, names, ends, scale } = pen;
  const { from, to, width, gutter, chosen, ratio, now, hover } = view;
  const wide = 26 * ratio, gap = Math.max(1, Math.round(ratio * 0.75)), labelled = high >= 11 * ratio;
  let last = gutter;
  for (let i = firstAfter(c, from); i < c.n && c.from[i] < to; i++) {
    const kind = c.kind[i];
    const end = kind === kinds.running ? Math.max(c.to[i], now) : c.to[i];
    const start = gutter + Math.round((c.from[i] - from) * scale);
    let right = Math.min(Math.max(gutter + Math.round((end - from) * scale), start + 1), width);
    if (kind === kinds.failed) ends.push(Math.max(start, gutter), right);
    if (right <= last) continue;
    const left = Math.max(start, last);
    if (right - left > 3 * gap) right -= gap; // so that neighbours can be told apart
    const own = colors[c.func[i]];
    const hidden = chosen && own && !chosen.has(names[c.func[i]]);
    pixels.span(left, right, hidden ? inks.rest : own ? own.shades[shade(c.busy[i])] : inks.transfer);
    if (hover === c.bars[i]) pen.hover = { left, y, wide: right - left, high };
    if (labelled && own && !hidden && right - left > wide) {
      pen.labels.push({ left, right, y, high, color: own.on, bar: c.bars[i], name: names[c.func[i]] });
    } else if (labelled && kind === kinds.transfer && right - left > wide) {
      pen.labels.push({ left, right, y, high, color: '#000', bar: c.bars[i] });
    }
    last = right;
  }
}

// drawInside hatches the waits of a lane's tasks and underlines the stretches that they named.
function drawInside(pen, c, y, high, labels) {
  const { pixels, inks, view } = pen;
  const size = Math.round(6 * view.ratio);
  const phase = -Math.round(view.from * pen.scale % size); // stripes move with the bars, or they would flicker
  for (let i = firstAfter(c, view.from); i < c.n && c.from[i] < view.to; i++) {
    const left = Math.max(edge(pen, c.from[i]), view.gutter);
    const wide = Math.min(edge(pen, c.to[i]), view.width) - left;
    if (wide < 1) continue;
    if (c.kind[i] === kinds.waited) {
      pixels.hatch(left, y, wide, high, inks.lane, size, phase);
      clear(pen, labels, left, wide);
    } else {
      const line = Math.max(1, Math.round(high / 7));
      pixels.block(left, y + high - line, Math.max(wide - view.ratio, 1), line, inks.text);
    }
  }
}

// drawFailed marks the ends of runs that failed by shape as well as by colour: a block with a cross in it, or where
// that has no room, a line that is broken in the middle.
function drawFailed(pen, y, high, labels) {
  const { pixels, inks, view: { ratio, gutter }, ends } = pen;
  const line = Math.round(ratio);
  let last = -1;
  for (let i = 0; i < ends.length; i += 2) {
    const [left, right] = [ends[i], ends[i + 1]];
    // A long run keeps the colour of its function for the most part; a short one is all mark.
    const wide = Math.round(Math.min(Math.max((right - left) / 2, Math.min(right - left, 8 * ratio), 3 * ratio), 15 * ratio));
    const x = Math.max(right - wide, left, gutter);
    if (x < last) continue;
    last = x + wide;
    clear(pen, labels, x, wide);
    if (wide >= 7 * ratio && high >= 7 * ratio) {
      pixels.block(x, y, wide, high, inks.failed);
      pen.crosses.push({ x: x + wide / 2, y: y + high / 2, arm: Math.min(wide, high) * 0.26 });
    } else {
      pixels.block(Math.max(x - line, gutter), y, wide + 2 * line, high, inks.ground);
      pixels.block(x, y, wide, high, inks.failed);
      pixels.block(x, y + Math.round(high * 0.4), wide, Math.max(1, Math.round(high * 0.2)), inks.ground);
    }
  }
  ends.length = 0;
}

// clear takes the room of a mark from the labels of its lane, those from `first` on.
function clear({ labels }, first, left, wide) {
  for (let i = labels.length - 1; i >= first; i--) {
    const label = labels[i];
    if (label.right <= left) return;
    if (label.left >= left + wide) continue;
    if (left - label.left > label.right - left - wide) label.right = left;
    else label.left = left + wide;
  }
}
