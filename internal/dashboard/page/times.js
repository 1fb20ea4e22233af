// The times above the lanes of the stream.

import { ticks } from './span.js';

/** head is the height of the times, in pixels of the page. */
export const head = 24;

const least = 92; // pixels of the page between two times

/** marks are the places of the round moments, and what they are called: [{ x, text }]. */
export function marks({ from, to, width, gutter, ratio }) {
  const scale = (width - gutter) / (to - from);
  return ticks({ from, to }, least * ratio / scale).map(({ at, text }) => ({ x: gutter + Math.round((at - from) * scale), text }));
}

/** drawTimes paints the times above all else, and what is being selected. */
export function drawTimes(context, inks, view) {
  const { from, to, width, height, gutter, ratio, selected } = view;
  const high = head * ratio, line = Math.round(ratio);
  context.fillStyle = inks.css.ground;
  context.fillRect(0, 0, width, high);
  context.font = `${11 * ratio}px ${inks.font}`;
  context.textBaseline = 'middle';
  for (const { x, text } of marks(view)) {
    context.fillStyle = inks.css.line;
    context.fillRect(x, high - 6 * ratio, line, 6 * ratio);
    context.fillStyle = inks.css.soft;
    if (x + least * 0.7 * ratio < width) context.fillText(text, x + 5 * ratio, high / 2);
  }
  context.fillStyle = inks.css.line;
  context.fillRect(gutter, high - line, width, line);
  if (!selected) return;
  const [left, right] = [selected.from, selected.to].map((at) => gutter + (at - from) * (width - gutter) / (to - from));
  context.fillStyle = inks.css.accent;
  context.globalAlpha = 0.18;
  context.fillRect(left, 0, right - left, height);
  context.globalAlpha = 1;
  context.fillRect(left, 0, line, height);
  context.fillRect(right, 0, line, height);
}
