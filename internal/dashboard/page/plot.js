// One chart of a figure over time, drawn by uPlot. All charts of a page have one cursor.

import uPlot from './lib/uplot.js';
import { html, useEffect, useRef } from './ui.js';
import { paint, painted } from './colors.js';
import { clock } from './format.js';

const high = 132;

/**
 * Plot draws lines: `times` in Unix milliseconds, `rows` of values with null for gaps, and for each row its `looks`:
 * { color, width }, or { color, band: true } for two rows that follow one another and have the space between them
 * filled. `write` makes text of a value, `top` is the least that the axis reaches to, `steps` are
 * those of the axis, if only some will do,
 * `point` is told the index below the cursor, or null.
 */
export function Plot({ times, rows, looks, label, ...how }) {
  const place = useRef(), chart = useRef();
  const colors = painted.value;
  const style = JSON.stringify(looks);
  useEffect(() => {
    const made = new uPlot(options(place.current.clientWidth, looks, how), [times, ...rows], place.current);
    chart.current = made;
    const size = new ResizeObserver(([{ contentRect }]) => {
      if (contentRect.width && Math.round(contentRect.width) !== made.width) made.setSize({ width: Math.round(contentRect.width), height: high });
    });
    size.observe(place.current);
    return () => {
      size.disconnect();
      made.destroy();
    };
  }, [style, colors]);
  useEffect(() => chart.current.setData([times, ...rows]), [times, rows]);
  return html`<div class="plot" ref=${place} role="img" aria-label=${label}></div>`;
}

// times writes those of the axis, with seconds where they are near to one another.
const times = (u, all) => all.map((at) => (all[1] - all[0] < 60_000 ? clock(at) : clock(at).slice(0, 5)));

function options(width, looks, { write, top, steps, point }) {
  const soft = paint('--soft'), line = paint('--line');
  const font = `11px ${getComputedStyle(document.body).fontFamily}`;
  const axis = { stroke: soft, font, ticks: { show: false }, grid: { stroke: line, width: 1 } };
  const bands = looks.flatMap((look, i) => (look.band && looks[i + 1]?.band ? [{ series: [i + 1, i + 2], fill: faint(look.color, 0.2) }] : []));
  return {
    width, height: high, ms: 1, bands, padding: [8, 28, 0, 0], legend: { show: false },
    cursor: { sync: { key: 'hour' }, y: false, drag: { x: false, y: false }, points: { size: 5 } },
    scales: { x: { time: true }, y: { range: (u, min, max) => [0, Math.max(top ?? 0, (max ?? 0) * 1.08) || 1] } },
    axes: [
      { ...axis, size: 24, space: 70, values: times, grid: { show: false } },
      { ...axis, size: 62, space: 34, values: (u, all) => all.map(write), ...steps && { incrs: steps } },
    ],
    series: [{}, ...looks.map((look) => ({
      stroke: look.band ? 'transparent' : paint(look.color), width: look.width ?? 1.5, points: { show: false },
    }))],
    hooks: { setCursor: [(u) => point?.(u.cursor.idx ?? null)] },
  };
}

// faint is a colour that lets what is below it through.
const faint = (name, alpha) => paint(name).replace(/^rgb\(([^)]*)\)$/, (_, parts) => `rgba(${parts}, ${alpha})`);
