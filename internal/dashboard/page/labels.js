// What is written on the stream: names in its bars, crosses on what failed, and peers at the left.

import { bytes, packageOf } from './format.js';

/** drawCrosses puts a cross on each run that failed, if it has room for one. */
export function drawCrosses(context, { crosses, inks, view }) {
  context.strokeStyle = inks.css.ground;
  context.lineWidth = 1.5 * view.ratio;
  context.beginPath();
  for (const { x, y, arm } of crosses) {
    context.moveTo(x - arm, y - arm);
    context.lineTo(x + arm, y + arm);
    context.moveTo(x + arm, y - arm);
    context.lineTo(x - arm, y + arm);
  }
  context.stroke();
}

function labelOf(bar, name) {
  if (bar.k === 'transfer') return bytes(bar.bytes ?? 0);
  return bar.n > 1 ? `${bar.n} × ${brief(name)}` : brief(name);
}

/** drawLabels writes functions and sizes of transfers into their bars, and frames the one below the pointer. */
export function drawLabels(context, { labels, hover, inks, view }) {
  const { ratio } = view;
  context.font = `${10.5 * ratio}px ${inks.font}`;
  context.textBaseline = 'middle';
  for (const { left, right, y, high, color, name, bar } of labels) {
    const text = fit(context, labelOf(bar, name), right - left - 9 * ratio);
    if (!text) continue;
    context.fillStyle = color;
    context.fillText(text, Math.round(left + 4.5 * ratio), Math.round(y + high / 2 + 0.5 * ratio));
  }
  if (!hover) return;
  context.strokeStyle = inks.css.text;
  context.lineWidth = 1.5 * ratio;
  context.strokeRect(hover.left - 0.75 * ratio, hover.y - 0.75 * ratio, hover.wide + 1.5 * ratio, hover.high + 1.5 * ratio);
}

/** drawNames writes the peers' names, with a sign before those that are not well. */
export function drawNames(context, groups, inks, view) {
  const { ratio, gutter, states } = view;
  context.textBaseline = 'top';
  for (const group of groups) {
    const sign = states.get(group.id);
    context.font = `${sign ? 600 : 400} ${11 * ratio}px ${inks.font}`;
    context.fillStyle = sign ? inks.css.bad : inks.css.text;
    // The name stays in sight while some lane of its peer does.
    const y = Math.round((group.top - view.top) * ratio);
    const at = Math.round(Math.min(Math.max(y, 0), y + (group.height - 14) * ratio) + 2 * ratio);
    context.fillText(fit(context, sign ? `${sign} ${group.name}` : group.name, gutter - 10 * ratio), 2 * ratio, at);
  }
}

/** brief is the last part of a function's name: its package is known where it is shown. */
export const brief = (name) => name.slice(packageOf(name).length);

const widths = new Map(); // of texts, by font and text: to measure costs more than to write

// fit shortens a text to some pixels; '' if hardly any of it has room. Its letters are taken to be alike wide.
function fit(context, text, room) {
  const key = context.font + text;
  let wide = widths.get(key);
  if (wide === undefined) {
    if (widths.size > 2000) widths.clear();
    widths.set(key, wide = context.measureText(text).width);
  }
  if (wide <= room) return text;
  const n = Math.floor(text.length * room / wide) - 1;
  return n >= 5 ? `${text.slice(0, n)}…` : '';
}
