// One task: what became of it and why, what it wrote, what it was given and what it made.

import { html, memo } from './ui.js';
import { jobName, named, now, useAnswer } from './data.js';
import { bytes, count, duration, known, nanos, plural, running, shape } from './format.js';
import { Cancel } from './cancel.js';
import { byFunction } from './counts.js';
import { shareBelow } from './histogram.js';
import { Logs } from './logs.js';
import { Ago, Copy, Fact, Func, Group, Holders, Line, Maker, Peer, State, Task, Took, Wrong, groupOf, number, percent, words } from './parts.js';
import { to } from './route.js';
import { Uses } from './uses.js';

/** Beside says how long the task took among those of its function. */
function Beside({ task }) {
  const row = byFunction.value.find((r) => r.name === task.func_name);
  if (!known(task.end_time) || !(row?.run.count >= 20)) return null;
  const longer = shareBelow(row.run, nanos(task.start_time, task.end_time));
  const text = longer > 0.5 ? `longer than ${percent(longer)}` : `shorter than ${percent(1 - longer)}`;
  return html` <span class="soft" title=${`of the ${count(row.run.count)} attempts of ${task.func_name}`}>${text} of this function's attempts</span>`;
}

function Facts({ task, first = task }) {
  const began = known(task.start_time);
  const over = known(task.end_time);
  const time = over ? duration : running;
  const waited = [first.start_time, first.end_time].find(known); // until the first attempt: later ones come after its run
  return html`<dl class="facts">
    ${task.function && task.function !== task.func_name && html`<${Fact} title="Function"><a href=${to('tasks', '', { filter: `function=${task.function}` })}>${task.function}</a><//>`}
    <${Fact} title="Submitted"><${Ago} time=${task.creation_time} /><//>
    ${first.attempt === 0 && html`<${Fact} title=${waited ? 'Waited' : 'Waits'}>${(waited ? duration : running)(nanos(first.creation_time, waited, now.value))}<//>`}
    ${began && html`<${Fact} title=${over ? 'Ran' : 'Runs'}>${time(nanos(task.start_time, task.end_time, now.value))}<${Beside} task=${task} /><//>`}
    ${began && html`<${Fact} title="On"><${Peer} id=${task.peer_id} /> ${task.worker_pid > 0 && html`<span class="soft">process ${task.worker_pid}</span>`}<//>`}
    ${task.state.startsWith('RUNNING') && html`<${Uses} peer=${task.peer_id} pid=${task.worker_pid} />`}
    ${task.progress && html`<${Fact} title="Progress">${task.progress}<//>`}
    ${shape(task.required_resources) && html`<${Fact} title="Needs">${shape(task.required_resources)}<//>`}
    <${Fact} title="Job"><a href=${to('overview', '', { job: task.job_id })} title=${task.job_id}>${jobName(task.job_id).replace(/^job /, '')}</a><//>
    ${task.actor_id && html`<${Fact} title="Actor"><a href=${to('actors', task.actor_id)} title=${task.actor_id}>actor ${number(task.actor_id)}</a><//>`}
    ${task.placement_group_id && html`<${Fact} title="Placement group"><${Group} id=${task.placement_group_id} /><//>`}
    ${task.parent_task_id && html`<${Fact} title="Submitted by"><${Task} id=${task.parent_task_id}>task ${number(task.parent_task_id)}<//><//>`}
  </dl>`;
}

function Failure({ task }) {
  if (!task.error_type) return null;
  return html`<section class="part">
    <div class="head"><h2 class="bad">Why it failed</h2><span class="soft" title=${task.error_type}>${words(task.error_type)}</span></div>
    <div class="sheet reason">
      ${task.cause_task_id && html`<p>It never ran because its argument from${' '}
        <${Task} id=${task.cause_task_id}>${task.cause_func_name} ${number(task.cause_task_id)}<//> failed:</p>`}
      <pre>${task.error_message}</pre>
      ${task.error_stack && html`<details open><summary>Stack</summary><pre>${task.error_stack}</pre></details>`}</div>
  </section>`;
}

// The parts of a bid's estimate, in the order in which they pass.
const terms = [
  ['wait_ns', 'wait for a slot', 'f3'],
  ['load_ns', 'queue', 'f5'],
  ['program_ns', 'fetch the program', 'f4'],
  ['start_ns', 'start a worker', 'f6'],
  ['move_ns', 'fetch the arguments', 'f1'],
  ['run_ns', 'run', 'f0'],
  ['meet_ns', 'move the result', 'f2'],
];

const Bid = memo(({ bid, longest }) => {
  const parts = terms.filter(([name]) => bid[name] > 0);
  const known = parts.reduce((all, [name]) => all + bid[name], 0) || 1;
  const text = parts.map(([name, title]) => `${title}: ${duration(bid[name])}`).join(', ');
  return html`<tr class=${bid.won ? 'won' : ''}>
    <td><${Peer} id=${bid.peer_id} />${bid.won && html` <span class="chosen">chosen</span>`}</td>
    <td class="grow"><span class="bid" role="img" aria-label=${text} title=${text} style=${{ width: `${Math.max(1, (100 * bid.total_ns) / longest)}%` }}>
      ${parts.map(([name, , color]) => html`<i key=${name} style=${{ flexGrow: bid[name] / known, background: `var(--${color})` }}></i>`)}</span></td>
    <td class="num"><${Took} ns=${bid.total_ns} /></td>
    <td class="num soft">${bid.bytes ? `${bytes(bid.bytes)} to fetch` : ''}</td>
  </tr>`;
});

const Words = ({ lines }) => html`<ul class="words">${lines.map((text, i) => html`<li key=${i}>${named(text)}</li>`)}</ul>`;

/** reason is why a task is where it is; if no peer can run it, also what to do. */
function reason(task) {
  const [, never] = /^infeasible: (.*)/s.exec(task.reason) ?? [];
  if (never) return `No peer can run it: ${named(never)}. It waits until a suitable peer joins, or you cancel it.`;
  return `${named(task.reason[0].toUpperCase() + task.reason.slice(1))}.`;
}

/** Place says why the task is where it is: in words, and by what each peer would have needed. */
function Place({ answer }) {
  const { task, decisions, detail } = answer;
  const bids = detail?.bids ?? [];
  const waits = groupOf(task.state) === 'waiting';
  const longest = Math.max(...bids.map((bid) => bid.total_ns), 1);
  const used = terms.filter(([name]) => bids.some((bid) => bid[name] > 0));
  const why = /^it runs in process \d+$/.test(task.reason) ? '' : task.reason; // where is said above
  if (!why && !decisions?.length && !bids.length || task.cause_task_id) return null; // why it failed is said above
  return html`<section class="part">
    <div class="head"><h2>${waits ? 'Why it is waiting' : !known(task.start_time) ? 'Why it never ran' : known(task.end_time) ? 'Why it ran there' : 'Why it runs there'}</h2></div>
    <div class="sheet">
      ${why && html`<p class="say ${waits ? 'strong' : ''}">${reason(task)}</p>`}
      ${bids.length > 0 && html`
        <p class="say soft">Estimated time on each peer:</p>
        <div class="scroll"><table class="bids"><tbody>${bids.map((bid) => html`<${Bid} key=${bid.peer_id} bid=${bid} longest=${longest} />`)}</tbody></table></div>
        <p class="say legend">${used.map(([name, title, color]) => html`<span key=${name}><i class="swatch" style=${{ background: `var(--${color})` }}></i>${title}</span>`)}</p>`}
      ${decisions?.length > 0 && (bids.length ? html`<details><summary>Details</summary><${Words} lines=${decisions} /></details>` : html`<div class="say"><${Words} lines=${decisions} /></div>`)}
    </div>
  </section>`;
}

function Attempts({ rows }) {
  if (!rows || rows.length < 2) return null;
  return html`<section class="part">
    <div class="head"><h2>${plural(rows.length, 'attempt')}</h2></div>
    <div class="sheet scroll"><table>
      <thead><tr><th>Attempt</th><th>Result</th><th>Started</th><th class="num">Duration</th><th>Where</th><th>Reason</th></tr></thead>
      <tbody>${rows.map((r) => html`<tr key=${r.attempt}>
        <td>${r.attempt + 1}</td><td><${State} of=${r} /></td><td><${Ago} time=${r.start_time} /></td>
        <td class="num">${known(r.start_time) && html`<${Took} ns=${nanos(r.start_time, r.end_time, now.value)} />`}</td>
        <td><${Peer} id=${r.peer_id} /></td><td class="wide"><span class="cut soft" title=${r.error_message}>${r.error_message}</span></td></tr>`)}</tbody>
    </table></div>
  </section>`;
}

// Where an object's bytes are.
const places = { PENDING: 'pending', INLINE: 'inline', IN_MEMORY: 'in memory', SPILLED: 'on disk', FAILED: 'failed', RELEASED: 'no longer needed' };

function Objects({ title, rows }) {
  if (!rows?.length) return null;
  return html`<section class="part">
    <div class="head"><h2>${title}</h2></div>
    <div class="sheet scroll"><table>
      <thead><tr><th>Created by</th><th class="num">Size</th><th>State</th><th>Held by</th></tr></thead>
      <tbody>${rows.map((o) => html`<tr key=${o.object_id} title=${o.object_id}>
        <td><${Maker} o=${o} /><br /><code class="id">${o.object_id}</code></td>
        <td class="num" title=${`${count(o.size)} bytes`}>${bytes(o.size)}</td>
        <td class=${o.state === 'FAILED' ? 'bad' : ''} title=${o.state}>${places[o.state] ?? o.state}</td>
        <td class="holders"><${Holders} o=${o} /></td></tr>`)}</tbody>
    </table></div>
  </section>`;
}

function Children({ rows, total }) {
  if (!rows?.length) return null;
  return html`<section class="part">
    <div class="head"><h2>${plural(total, 'child task')}</h2>${total > rows.length && html`<span class="soft">the first ${count(rows.length)}</span>`}</div>
    <div class="sheet scroll"><table><tbody>${rows.map((r) => html`<tr key=${`${r.task_id} ${r.attempt}`}>
      <td><${Task} id=${r.task_id} parent=${r.parent_task_id} pick /></td><td><${Func} name=${r.func_name} /></td><td><${State} of=${r} /></td>
      <td class="num">${known(r.start_time) && html`<${Took} ns=${nanos(r.start_time, r.end_time, now.value)} />`}</td></tr>`)}</tbody></table></div>
  </section>`;
}

function View({ args }) {
  const answer = useAnswer(`api/task/${args.id}`, 2000).value;
  if (answer.value?.task.task_id !== args.id) {
    return answer.error ? html`<${Wrong} error=${args.id ? answer.error : 'The URL has no task ID.'} /><p><a href=${to('tasks')}>All tasks</a></p>` : html`<p class="soft">Loading…</p>`;
  }
  const { task, detail } = answer.value;
  const over = known(task.end_time);
  return html`
    <div class="title">
      <h2><${Func} name=${task.func_name} /> <span class="soft">${number(task.task_id, task.parent_task_id)}</span></h2>
      <${State} of=${task} />
      <div class="tools"><${Copy} text=${task.task_id} label="Copy ID" />
        <${Cancel} id=${task.task_id} over=${over} what=${`task ${number(task.task_id, task.parent_task_id)}`}>Its result becomes an error, and its child tasks are cancelled too.<//></div>
    </div>
    <${Wrong} error=${answer.error} />
    <${Facts} task=${task} first=${detail?.attempts?.[0]} />
    <${Failure} task=${task} />
    <div class="columns even">
      <div><${Place} answer=${answer.value} /><${Attempts} rows=${detail?.attempts} /></div>
      <div><${Logs} id=${task.task_id} />
        <${Objects} title="Arguments" rows=${detail?.arguments} /><${Objects} title="Results" rows=${task.error_type ? null : detail?.results} />
        <${Children} rows=${detail?.children} total=${detail?.children_total} />
        ${detail?.replay && html`<section class="part"><div class="head"><h2>Replay locally</h2><span class="soft">the same program and arguments, in a process of its own</span></div>
          <${Line} text=${detail.replay} /></section>`}</div>
    </div>`;
}

export const task = { id: 'task', under: 'tasks', title: 'Task', View };
