// What became of the tasks of each function, and what they failed with.

import { html, memo, useRef, useSignal } from './ui.js';
import { hue } from './colors.js';
import { live, share } from './data.js';
import { count, digits, duration, plural } from './format.js';
import { busyFirst, byFunction } from './counts.js';
import { Failures, failures } from './failures.js';
import { between, outline, span } from './histogram.js';
import { Answered, Empty, Func, Line, Share, Took } from './parts.js';
import { job, to } from './route.js';

const columns = [
  { id: 'name', title: 'Function', by: (r) => r.name, up: true },
  { id: 'counts', title: '', said: 'Share of each state' },
  { id: 'running', title: 'Running', by: (r) => r.of.running },
  { id: 'waiting', title: 'Waiting', by: (r) => r.of.waiting },
  { id: 'finished', title: 'Finished', by: (r) => r.of.finished },
  { id: 'failed', title: 'Failed', by: (r) => r.of.failed },
  { id: 'rate', title: 'Tasks/s', by: (r) => r.rate },
  { id: 'p50', title: 'Median run', by: (r) => r.run.p50_ns, say: 'Median run time of an attempt' },
  { id: 'p99', title: 'p99 run', by: (r) => r.run.p99_ns, say: '99th percentile of the run time' },
  { id: 'shape', title: '', said: 'How long attempts ran: ' },
  { id: 'wait', title: 'Median wait', by: (r) => r.wait.p50_ns, say: 'Median time from submission to the first start' },
];

/** Shape is how long attempts ran: from short to long, each row on the same scale. */
const Shape = ({ of, name, within }) => html`<svg class="shape" viewBox=${`0 0 ${within.to - within.from} 1`} preserveAspectRatio="none" aria-hidden="true">
  <path d=${outline(of, within)} fill=${`var(--f${hue(name)})`} /></svg>`;

const Scale = ({ within }) => {
  const [from, to] = between(within);
  return html`<span class="scale" title="How long attempts ran, from short to long"><span>${duration(from)}</span><span>${duration(to)}</span></span>`;
};

const Row = memo(({ row, within }) => {
  const { of } = row;
  const tasks = (state) => (of[state]
    ? html`<a class=${state} href=${to('tasks', '', { func: row.name, state })}>${count(of[state])}</a>`
    : html`<span class="soft">0</span>`);
  return html`<tr>
    <td><${Func} name=${row.name} pick /></td>
    <td><${Share} of=${of} /></td>
    <td class="num">${tasks('running')}</td>
    <td class="num">${tasks('waiting')}</td>
    <td class="num">${tasks('finished')}</td>
    <td class="num">${tasks('failed')}</td>
    <td class="num">${row.rate ? digits(row.rate) : html`<span class="soft">–</span>`}</td>
    <td class="num"><${Took} ns=${row.run.count ? row.run.p50_ns : null} /></td>
    <td class="num"><${Took} ns=${row.run.count ? row.run.p99_ns : null} /></td>
    <td>${row.run.count > 0 && html`<${Shape} of=${row.run} name=${row.name} within=${within} />`}</td>
    <td class="num"><${Took} ns=${row.wait.count ? row.wait.p50_ns : null} /></td>
  </tr>`;
});

function sorted(rows, by) {
  if (!by) return [...rows].sort(busyFirst);
  const column = columns.find((c) => c.id === by.id);
  const order = by.down ? -1 : 1;
  return [...rows].sort((a, b) => {
    const x = column.by(a), y = column.by(b);
    return x === y ? busyFirst(a, b) : (x < y ? -order : order);
  });
}

/** FunctionTable has a row for each function, with all that is counted. */
export function FunctionTable({ rows }) {
  const by = useSignal(null);
  const within = useRef(null);
  within.current = share(within.current, span(rows.map((row) => row.run)));
  const turn = (c) => {
    const old = by.value;
    by.value = old?.id !== c.id ? { id: c.id, down: !c.up } : old.down === !c.up ? { id: c.id, down: !old.down } : null;
  };
  const title = (c) => {
    if (!c.by) return html`<span class="hidden">${c.said}</span>${c.id === 'shape' && html`<${Scale} within=${within.current} />`}`;
    return rows.length > 1 ? html`<button type="button" onClick=${() => turn(c)}>${c.title}</button>` : c.title;
  };
  return html`<div class="sheet scroll"><table>
    <thead><tr>${columns.map((c) => html`<th key=${c.id} class=${c.up || !c.by ? c.id : 'num'} title=${c.say}
      aria-sort=${by.value?.id === c.id ? (by.value.down ? 'descending' : 'ascending') : null}>${title(c)}</th>`)}</tr></thead>
    <tbody>${sorted(rows, by.value).map((row) => html`<${Row} key=${row.name} row=${row} within=${within.current} />`)}</tbody>
  </table></div>`;
}

function View() {
  const sought = useSignal('');
  const answer = live.functions.value;
  if (!answer) return html`<p class="soft">Loading…</p>`;
  const all = byFunction.value;
  if (all.length === 0) return html`<${NoTasks} />`;
  return html`
    <${Answered} peers=${answer.peers} />
    ${failures.value.length > 0 && html`<section class="part">
      <div class="head"><h2>Failures</h2><span class="soft">grouped by message</span></div>
      <ul class="sheet"><${Failures} all=${failures.value} most=${5} /></ul>
    </section>`}
    <section class="part">
      <div class="head"><h2>${plural(all.length, 'function')}</h2>
        ${answer.total > answer.functions.length && html`<span class="warn">${count(answer.functions.length)} of ${count(answer.total)} counts are shown: choose a job to see all of its functions</span>`}
        <input type="search" class="more" placeholder="Find a function" aria-label="Find a function" value=${sought.value}
          onInput=${(event) => { sought.value = event.target.value; }} />
      </div>
      <${FunctionTable} rows=${all.filter((r) => r.name.toLowerCase().includes(sought.value.toLowerCase()))} />
    </section>`;
}

/** NoTasks says how to make some. */
export function NoTasks() {
  if (job.value) {
    return html`<${Empty} title="This job has no tasks">
      <p>It submitted none, or its history has expired. <a href=${to('overview', '', { job: '' })}>See all jobs</a></p><//>`;
  }
  const before = live.jobs.value?.rows.some((j) => j.past);
  return html`<${Empty} title=${before ? 'Nothing has run since the peers were started' : 'Nothing has run yet'}>
    ${before && html`<p>Earlier jobs are in the history: <a href=${to('jobs')}>choose one</a>.</p>`}
    <p>Tasks appear here as soon as a program submits them. In a checkout of raygo, try</p>
    <${Line} text="raygo run ./sdk/examples/hello" />
    <p>or a larger demo, which indexes Go's own source:</p>
    <${Line} text="raygo demo" />
    <p><code>raygo run PACKAGE</code> builds and runs your own program.</p>
  <//>`;
}

export const functions = { id: 'functions', key: 'f', title: 'Functions', View };
