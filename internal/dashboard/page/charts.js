// Charts: an hour of each peer's figures.

import { html, useMemo, useSignal } from './ui.js';
import { peerName } from './data.js';
import { bytes, clock, count, digits, short } from './format.js';
import { Empty, Peer, Wrong } from './parts.js';
import { Plot } from './plot.js';
import { cluster, feed, grid, series } from './series.js';

const share = (v) => `${Math.round(v * 100)} %`;
const each = (v) => `${v >= 1000 ? short(v) : digits(v)}/s`;
const flow = (v) => `${bytes(v)}/s`;

// Sizes have round steps of their own, and there is no half of a task.
const doubles = Array.from({ length: 50 }, (_, i) => 2 ** i);
const whole = Array.from({ length: 12 }, (_, i) => [1, 2, 5].map((n) => n * 10 ** i)).flat();
const steps = new Map([[bytes, doubles], [flow, doubles], [short, whole]]);

// What a figure is called, how its values are written, and what is said of many peers: their sum or the middle one.
const figures = {
  running: ['Running tasks', short, 'sum'],
  waiting: ['Waiting tasks', short, 'sum'],
  ended: ['Ended tasks', each, 'sum'],
  failed: ['Failed attempts', each, 'sum'],
  cpu: ['CPUs busy', share, 'middle'],
  memory: ['Memory in use', bytes, 'sum'],
  gpu: ['GPUs busy', share, 'middle'],
  gpu_memory: ['GPU memory in use', bytes, 'sum'],
  store: ['Objects in memory', bytes, 'sum'],
  disk: ['Objects on disk', bytes, 'sum'],
  received: ['Data received', flow, 'sum'],
  sent: ['Data sent', flow, 'sum'],
  raygo_cpu: ['CPUs used by raygo', digits, 'sum'],
  raygo_memory: ['Memory used by raygo', bytes, 'sum'],
};
const groups = [
  ['Work', ['running', 'waiting', 'ended', 'failed']],
  ['Machines', ['cpu', 'memory', 'gpu', 'gpu_memory']],
  ['Data', ['store', 'disk', 'received', 'sent']],
  ['raygo itself', ['raygo_cpu', 'raygo_memory']],
];

/** few is up to how many peers have a line each. Of more, the band from the least to the most is drawn, and the middle. */
const few = 8;

const known = (row) => row.filter((v) => v !== null).sort((a, b) => a - b);

// band gives the greatest, the least and the middle value of each moment.
function band(times, rows) {
  const [most, least, middle] = [[], [], []];
  times.forEach((_, i) => {
    const values = known(rows.map((row) => row[i]));
    most.push(values.at(-1) ?? null);
    least.push(values[0] ?? null);
    middle.push(values[values.length >> 1] ?? null);
  });
  return [most, least, middle];
}

function Figure({ all, name, ids, chosen }) {
  const at = useSignal(null);
  const data = useMemo(() => grid(all, ids, name), [all, ids, name]);
  const [title, write, says] = figures[name];
  const line = ids.indexOf(chosen);
  const drawn = useMemo(() => {
    if (ids.length <= few) return data.rows;
    return [...band(data.times, data.rows), ...line >= 0 ? [data.rows[line]] : []];
  }, [data, line]);
  if (!data.rows.some((row) => row.some((v) => v !== null))) return null;

  const one = line >= 0 ? [{ color: '--f6', width: 2 }] : [];
  const looks = ids.length <= few
    ? ids.map((id, i) => ({ color: `--f${i}`, width: chosen === id ? 3 : 1.5 }))
    : [{ color: '--accent', band: true }, { color: '--accent', band: true }, { color: '--accent' }, ...one];
  const i = at.value ?? data.times.length - 1;
  const now = data.rows.map((row) => row[i] ?? (at.value === null ? row[i - 1] : null) ?? null);
  const values = known(now);
  const most = now.indexOf(values.at(-1));
  const told = says === 'sum' ? values.reduce((a, b) => a + b, 0) : values[values.length >> 1];
  return html`<figure class="chart">
    <figcaption>
      <span>${title}</span>
      <b>${values.length ? write(told) : '–'}${ids.length > 1 && says === 'middle' ? ' typical' : ''}</b>
      ${ids.length > 1 && html`<small>${values.at(-1) > 0 && html`most: <${Peer} id=${ids[most]} /> ${write(values.at(-1))}`}</small>`}
    </figcaption>
    <${Plot} ...${data} rows=${drawn} looks=${looks} write=${write} top=${write === share ? 1 : 0} steps=${steps.get(write)}
      point=${(index) => { at.value = index; }} label=${`${title}, from ${clock(data.times[0])} to ${clock(data.times.at(-1))}`} />
  </figure>`;
}

/** Charts shows the figures of some peers; `chosen` is one whose line stands out. With `peer`, only that one is asked. */
export function Charts({ ids, chosen, peer }) {
  const source = useMemo(() => (peer ? feed(peer) : cluster), [peer]);
  source.use();
  const all = source.series.value;
  if (!all) return html`<${Wrong} error=${source.problem.value} />`;
  const has = (name) => ids.some((id) => all.get(id)?.values[name]?.some((v) => v !== null));
  const seen = groups.map(([title, names]) => [title, names.filter(has)]).filter(([, names]) => names.length);
  if (!seen.length) return html`<${Empty} title="No data yet"><p>Peers take a sample every few seconds.</p><//>`;
  return html`<${Wrong} error=${source.problem.value} />
    ${seen.map(([title, names]) => html`<section class="part" key=${title}>
      <div class="head"><h2>${title}</h2>${title === 'Machines' && html`<span class="soft">all processes, not only tasks</span>`}</div>
      <div class="plots">${names.map((name) => html`<${Figure} key=${name} all=${all} name=${name} ids=${ids} chosen=${chosen} />`)}</div>
    </section>`)}`;
}

// Lines says which line is which peer's, and makes one stand out.
function Lines({ ids, chosen }) {
  const turn = (id) => { chosen.value = chosen.value === id ? '' : id; };
  if (ids.length > few) {
    return html`<div class="chips">
      <span><i class="sign band"></i>min, median and max of ${count(ids.length)} peers</span>
      <label class="signs"><i class="sign one"></i><select aria-label="Highlight a peer" value=${chosen.value}
          onChange=${(event) => { chosen.value = event.target.value; }}>
        <option value="">highlight a peer…</option>${ids.map((id) => html`<option key=${id} value=${id}>${peerName(id)}</option>`)}
      </select></label>
    </div>`;
  }
  return html`<div class="chips" role="group" aria-label="Peers">
    ${ids.map((id, i) => html`<button key=${id} type="button" aria-pressed=${chosen.value === id} onClick=${() => turn(id)}>
      <i class="swatch" style=${{ background: `var(--f${i})` }}></i>${peerName(id)}</button>`)}
  </div>`;
}

function View() {
  const chosen = useSignal('');
  const all = series.value;
  const keys = [...all?.keys() ?? []];
  const byName = (a, b) => peerName(a).localeCompare(peerName(b), 'en', { numeric: true });
  const ids = useMemo(() => keys.sort(byName), [keys.join()]);
  return html`${ids.length > 1 && html`<${Lines} ids=${ids} chosen=${chosen} />`}<${Charts} ids=${ids} chosen=${chosen.value} />`;
}

/** charts shows an hour of each peer's figures. */
export const charts = { id: 'charts', title: 'Charts', key: 'c', View };
