// Jobs: programs that ran, or run now.

import { html, memo } from './ui.js';
import { live, named, now, recorded } from './data.js';
import { count, duration, known, nanos, plural, running } from './format.js';
import { Cancel } from './cancel.js';
import { NoTasks } from './functions.js';
import { Ago, Answered, Copy, Peer, Share, sum } from './parts.js';
import { to } from './route.js';

// What people call the states of a job.
const states = {
  RUNNING: ['running', 'running'], DETACHED: ['running', 'running, detached'],
  FINISHED: ['finished', 'finished'], FAILED: ['failed', 'failed'], STOPPED: ['stopped', 'stopped'],
  UNKNOWN: ['waiting', 'unknown'],
};

/** stateOf says a job's state in words. A submitted job's is that of its program. */
function stateOf(j) {
  if (j.waiting) return j.waiting.deadlock ? 'deadlocked' : 'waiting';
  if (recorded && j.state === 'RUNNING') return 'was running';
  if (j.submitted && j.state === 'FINISHED') return 'succeeded';
  if (j.submitted && j.state === 'FAILED' && j.exit_code) return `failed, exit code ${j.exit_code}`;
  if (j.program_state && j.state === 'DETACHED') return 'hosting detached actors';
  return states[j.state]?.[1] ?? j.state;
}

const reasonOf = (j) => named([j.reason, j.waiting?.reason].filter(Boolean).join('; '));

export const JobState = ({ j }) => html`<span class="state ${j.waiting ? 'waiting' : states[j.state]?.[0] ?? ''}" title=${j.state}>${stateOf(j)}</span>`;

/** JobShare is a bar of what became of a job's tasks. */
export function JobShare({ j }) {
  const left = known(j.end_time) ? 0 : Math.max(0, j.tasks - j.finished - j.failed);
  return html`<${Share} of=${sum({ FINISHED: j.finished, FAILED: j.failed, PENDING_NODE_ASSIGNMENT: left })} />`;
}

/** RanFor is how long a job took, or takes. */
export const RanFor = ({ j }) => html`<span>${(known(j.end_time) ? duration : running)(nanos(j.start_time, j.end_time, now.value))}</span>`;

/** By is who submitted a job: a user of a peer's machine, or a peer. */
const By = ({ who }) => (/^12D3/.test(who) ? html`<${Peer} id=${who} />` : html`<span>${who || 'unknown'}</span>`);

/** JobHead is on top of a view that one job is chosen for. */
export function JobHead({ id }) {
  const j = live.jobs.value?.rows.find((row) => row.job_id === id);
  if (!j) return null;
  return html`<div class="title">
    <h2>${j.name || j.program}</h2><${JobState} j=${j} />
    <span class="soft">${known(j.end_time) ? html`ended <${Ago} time=${j.end_time} /> after <${RanFor} j=${j} />` : html`for <${RanFor} j=${j} />`}, by <${By} who=${j.user || j.belongs_to} /></span>
    <div class="tools">
      ${!recorded && html`<${Copy} text=${`raygo report ${j.job_id} -o ${(j.name || 'run').replace(/[^\w.-]+/g, '-')}.html`} label="Copy report command"
        title="raygo report saves this job as one HTML file" />`}
      <${Cancel} id=${j.job_id} over=${known(j.end_time)} what=${`job ${j.name || j.program}`}>All of its tasks are stopped, and its driver gets an error.<//></div>
  </div>
  ${reasonOf(j) && html`<p class="note ${j.state === 'FAILED' ? 'bad' : 'warn'}">${reasonOf(j)}</p>`}`;
}

const Row = memo(({ j, why }) => html`<tr>
  <td><a class="pick" href=${to('overview', '', { job: j.job_id })} title=${j.job_id}>${j.name || j.program}</a>${j.submitted && html` <span class="soft">submitted</span>`}</td>
  <td><${JobState} j=${j} /></td>
  <td class="grow"><${JobShare} j=${j} /></td>
  <td class="num">${count(j.tasks)}</td>
  <td class="num">${j.failed ? html`<a class="failed" href=${to('tasks', '', { job: j.job_id, state: 'failed' })}>${count(j.failed)}</a>` : html`<span class="soft">0</span>`}</td>
  <td><${Ago} time=${j.start_time} /></td>
  <td class="num"><${RanFor} j=${j} /></td>
  <td class="num">${count(Math.round(j.cpu_seconds ?? 0))}</td>
  <td class="num">${count(Math.round(j.gpu_seconds ?? 0))}</td>
  <td><${Peer} id=${j.peer_id} /></td>
  <td><${By} who=${j.user || j.belongs_to} /></td>
  ${why && html`<td class="wide"><span class="cut soft" title=${reasonOf(j)}>${reasonOf(j)}</span></td>`}
</tr>`);

function View() {
  const answer = live.jobs.value;
  if (!answer) return html`<p class="soft">Loading…</p>`;
  if (answer.rows.length === 0) return html`<${NoTasks} />`;
  const why = answer.rows.some(reasonOf);
  return html`<${Answered} peers=${answer.peers} />
    <section class="part">
      <div class="head"><h2>${plural(answer.total, 'job')}</h2>
        ${answer.total > answer.rows.length && html`<span class="warn">showing the newest ${count(answer.rows.length)}; <code>raygo list jobs --limit ${answer.total}</code> shows all</span>`}</div>
      <div class="sheet scroll"><table>
        <thead><tr><th>Program</th><th>State</th><th><span class="hidden">Share of each state</span></th><th class="num">Tasks</th><th class="num">Failed</th>
          <th>Started</th><th class="num">Duration</th><th class="num">CPU s</th><th class="num">GPU s</th><th>Peer</th><th>User</th>${why && html`<th>Reason</th>`}</tr></thead>
        <tbody>${answer.rows.map((j) => html`<${Row} key=${j.job_id} j=${j} why=${why} />`)}</tbody>
      </table></div>
    </section>`;
}

export const jobs = { id: 'jobs', key: 'j', title: 'Jobs', View };
