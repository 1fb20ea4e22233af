// The start page: what goes on, what is wrong, what waits and why, and how the peers are.

import { computed, html, memo } from './ui.js';
import { jobName, live, named, now, peerName, recorded } from './data.js';
import { bytes, count, digits, known, plural, shape, short } from './format.js';
import { Breakdown } from './breakdown.js';
import { busyFirst, grouped, total } from './counts.js';
import { Failures, failures } from './failures.js';
import { NoTasks } from './functions.js';
import { JobHead, JobShare, RanFor } from './jobs.js';
import { Logs } from './logs.js';
import { Ago, Answered, Func, Level, Peer, Share, Took, isGone, percent, sum } from './parts.js';
import { StreamNow } from './now.js';
import { PeerState, faultText } from './peers.js';
import { job, to } from './route.js';

/** How many of each kind the page has room for; each says how many there are, and leads to all. */
const most = { failures: 5, functions: 8, jobs: 6, list: 12, waits: 3 };

/** lately is for how many milliseconds a job that is over still counts as what goes on. */
const lately = 10 * 60 * 1000;

/**
 * current are the IDs of jobs that run or ended lately, or of the last one: what ran last week is in the other views.
 * A job that ended before its peer was started again is told of in full only if it is chosen: part of it would be wrong.
 */
const current = computed(() => {
  if (job.value) return job.value;
  const rows = (live.jobs.value?.rows ?? []).filter((j) => !j.past);
  const some = rows.filter((j) => !known(j.end_time) || now.value - Date.parse(j.end_time) < lately);
  return (some.length ? some : rows.slice(0, 1)).map((j) => j.job_id).join(' ');
});

const isCurrent = (id) => id !== '' && current.value.includes(id); // what has no job is of some that ended long ago

const byFunction = grouped(() => (live.functions.value?.functions ?? []).filter((row) => isCurrent(row.job_id)));

/** Earlier says so if the lists leave out jobs that the figures count. */
function Earlier() {
  if (!live.functions.value?.functions?.some((row) => !isCurrent(row.job_id))) return null;
  return html`<p class="note">These figures are of all jobs. The lists below leave out those that ended more than ten minutes ago, or
    before a restart: <a href=${to('functions')}>Functions</a> has them.</p>`;
}

const Figure = ({ n, title, exact, href, bad }) => html`<a class="figure ${bad ? 'bad' : ''} ${n === '0' ? 'none' : ''}" href=${href} title=${exact}>
  <b>${n}</b> <span>${title}</span></a>`;

function Figures() {
  const all = total.value;
  const reruns = all.reruns + all.rerunning;
  const tasks = (state) => to('tasks', '', { state });
  return html`<section class="figures" aria-label="Tasks">
    <${Figure} n=${short(all.running)} exact=${count(all.running)} title="running" href=${tasks('running')} />
    <${Figure} n=${short(all.waiting)} exact=${count(all.waiting)} title="waiting" href=${tasks('waiting')} />
    ${!recorded && html`<${Figure} n=${all.per_second ? short(all.per_second) : '0'} exact="over the last ten seconds" title="tasks/s" href=${to('functions')} />`}
    <${Figure} n=${short(all.failed)} exact=${count(all.failed)} title="failed" href=${tasks('failed')} bad=${all.failed > 0} />
    <${Figure} n=${short(all.finished)} exact=${count(all.finished)} title="finished" href=${tasks('finished')} />
    ${all.failed_by_argument > 0 && html`<${Figure} n=${short(all.failed_by_argument)} exact="failed only because an argument did" title="of the failed never ran" href=${to('tasks', '', { filter: 'cause_task_id!=' })} />`}
    ${all.retries > 0 && html`<${Figure} n=${short(all.retries)} exact="failed attempts that another followed" title="retried" href=${to('tasks', '', { filter: 'retried=true' })} />`}
    ${reruns > 0 && html`<${Figure} n=${short(reruns)} exact=${`for lost results; ${count(all.rerunning)} still to end`} title="rerun" href=${to('tasks', '', { filter: 'rerun=true' })} />`}
  </section><${Earlier} />`;
}

/** troubleOf is what is wrong with a peer, each with how urgent it is. */
function troubleOf(n) {
  const all = [];
  const say = (urgent, text) => all.push({ peer: n.peer_id, urgent, text });
  if (!n.alive && !isGone(n)) say(4, `${n.state === 'DEAD' ? 'is dead' : 'is unreachable'}; its tasks are retried on other peers`);
  if (n.state === 'SUSPECTED') say(1, 'is slow to respond; other peers are checking it');
  n.unhealthy?.forEach((f) => say(3, faultText(f)));
  const { waiting_puts: puts, most_bytes: held, most_job: by } = n.object_store ?? {};
  if (puts > 0) say(3, `has a full object store: ${plural(puts, 'value is', 'values are')} waiting for memory${held ? `; ${jobName(by)} holds ${bytes(held)} of it` : ''}`);
  const { disk_total: disk, disk_used: onDisk, memory_total: memory, memory_used: inMemory } = n.use ?? {};
  if (disk && onDisk / disk > 0.95) say(2, `is low on disk space: ${bytes(disk - onDisk)} free`);
  if (memory && inMemory / memory > 0.95) say(2, `is low on memory: ${bytes(memory - inMemory)} free`);
  return all;
}

const troubles = computed(() => (live.status.value?.nodes.rows ?? []).flatMap(troubleOf).sort((a, b) => b.urgent - a.urgent));

/** demands are what tasks wait for, by function: those of the job that is chosen, if one is. */
const demands = computed(() => {
  const all = new Map();
  const known = new Set(byFunction.value.map((row) => row.name));
  for (const d of live.status.value?.demands ?? []) {
    if (job.value && !known.has(d.func_name)) continue;
    if (!all.has(d.func_name)) all.set(d.func_name, []);
    all.get(d.func_name).push(d);
  }
  return all;
});

/** Never is tasks that no peer can run. */
const Never = memo(({ of }) => html`<li class="trouble">
  <span class="times">${count(of.count)}×</span><${Func} name=${of.func_name} />
  <span class="message">cannot be scheduled: ${of.infeasible}</span></li>`);

function Wrong() {
  const failed = failures.value.filter((f) => isCurrent(f.job));
  const peers = troubles.value;
  const never = [...demands.value.values()].flat().filter((d) => d.infeasible);
  if (failed.length + peers.length + never.length === 0) return null;
  return html`<section class="part">
    <div class="head"><h2>${!recorded && peers.length + never.length + active.value.length > 0 ? 'Problems' : 'Failures'}</h2></div>
    <ul class="sheet">
      ${peers.slice(0, most.list).map((t) => html`<li key=${t.peer + t.text} class="trouble"><span class="times">!</span><${Peer} id=${t.peer} /><span class="message">${t.text}</span></li>`)}
      ${peers.length > most.list && html`<li class="trouble"><span></span><a href=${to('peers')}>${plural(peers.length - most.list, 'more message')} about peers</a></li>`}
      ${never.slice(0, most.list).map((d) => html`<${Never} key=${d.func_name + shape(d.shape)} of=${d} />`)}
      <${Failures} all=${failed} most=${most.failures} />
    </ul>
  </section>`;
}

function reasonOf(d) {
  if (d.infeasible) return 'a peer that can run it';
  if (d.waits_for) return d.waits_for;
  if (d.awaits_inputs) return 'input transfers';
  return shape(d.shape) || 'a free worker';
}

const reasons = (of) => [...new Set(of?.map(reasonOf))].join('; ');

const Now = memo(({ row, waits }) => html`<tr>
  <td><${Func} name=${row.name} pick /></td>
  <td class="grow"><${Share} of=${row.of} /></td>
  <td class="num">${count(row.of.finished + row.of.failed)} <span class="soft">of ${count(row.of.total)}</span></td>
  <td class="num spare">${row.rate > 0 && html`${digits(row.rate)} <span class="soft">/s</span>`}</td>
  <td class="num"><${Took} ns=${row.run.count ? row.run.p50_ns : null} /></td>
  <td class="rest soft">${waits && html`<a class="cut" href=${to('tasks', '', { func: row.name, state: 'waiting' })} title=${waits}>${waits}</a>`}</td>
</tr>`);

/** goesOn says of a job's function that it may only be between two tasks, or makes lost results again. */
const goesOn = (part) => part.rerunning > 0 || (part.per_second > 0 && live.jobs.value?.rows.some((j) => j.job_id === part.job_id && !known(j.end_time)));

/** active are functions with tasks that run or wait, those without task events among them. */
const active = computed(() => {
  const rows = byFunction.value.filter((row) => row.of.running + row.of.waiting > 0 || row.parts.some(goesOn));
  const known = new Set(byFunction.value.map((row) => row.name));
  for (const [name, of] of demands.value) {
    if (!known.has(name)) rows.push({ name, run: {}, of: sum({ PENDING_NODE_ASSIGNMENT: of.reduce((all, d) => all + d.count, 0) }), rate: 0 });
  }
  return rows.sort(busyFirst);
});

function Functions() {
  const runs = active.value.length > 0;
  const rows = runs ? active.value : [...byFunction.value].sort(busyFirst);
  return html`<section class="part">
    <div class="head"><h2>${runs && !recorded ? 'Running' : 'Functions'}</h2>
      <a class="more" href=${to('functions')}>${rows.length > most.functions ? `${most.functions} of ${plural(rows.length, 'function')}` : 'All functions'}</a></div>
    ${rows.length === 0 ? html`<p class="sheet quiet">Nothing is running.</p>` : html`<div class="sheet scroll"><table>
      <thead><tr><th>Function</th><th><span class="hidden">Share of each state</span></th><th class="num">Ended</th><th class="num spare">${runs && 'Rate'}</th><th class="num">Median run</th><th class="rest">${runs && 'Waiting for'}</th></tr></thead>
      <tbody>${rows.slice(0, most.functions).map((row) => html`<${Now} key=${row.name} row=${row} waits=${reasons(demands.value.get(row.name))} />`)}</tbody></table></div>`}
  </section>`;
}

const Job = memo(({ j }) => html`<tr>
  <td><a class="pick" href=${to('overview', '', { job: j.job_id })} title=${j.job_id}>${j.name || j.program}</a></td>
  <td class="grow"><${JobShare} j=${j} /></td>
  <td class="num">${count(j.tasks)}</td>
  <td class="num ${j.failed ? 'bad' : 'soft'}">${count(j.failed)}</td>
  <td>${known(j.end_time) ? html`<span class="soft">ended <${Ago} time=${j.end_time} /></span>` : j.waiting ? html`<span class="warn">waiting</span>` : html`for <${RanFor} j=${j} />`}</td>
</tr>`);

function Jobs() {
  const answer = live.jobs.value;
  if (!answer?.rows.length) return null;
  return html`<section class="part">
    <div class="head"><h2>Jobs</h2><a class="more" href=${to('jobs')}>${answer.total > most.jobs ? `${most.jobs} of ${count(answer.total)}` : 'All jobs'}</a></div>
    <div class="sheet scroll"><table>
      <thead><tr><th>Program</th><th><span class="hidden">Share of each state</span></th><th class="num">Tasks</th><th class="num">Failed</th><th>Time</th></tr></thead>
      <tbody>${answer.rows.slice(0, most.jobs).map((j) => html`<${Job} key=${j.job_id} j=${j} />`)}</tbody></table></div>
  </section>`;
}

/** busy is the share of a peer that is in use: of its machine's CPUs, or of the CPUs that tasks may have. */
const busy = (n) => n.use?.cpu ?? (n.resources_total?.CPU ? 1 - (n.resources_free?.CPU ?? 0) / n.resources_total.CPU : 0);

/** Cell is one of many peers: as full as its CPUs are busy. */
const Cell = memo(({ n }) => html`<li><a class="cell pick ${n.alive ? '' : 'dead'}" href=${to('peers', n.peer_id)}
    aria-label=${`${peerName(n.peer_id)}: ${n.alive ? `${percent(busy(n))} busy` : n.state}`}
    title=${`${peerName(n.peer_id)}: ${n.alive ? `${percent(busy(n))} busy, ${plural(n.running_tasks, 'task')}` : n.state}`}>
  <i style=${{ height: `${n.alive ? 100 * busy(n) : 0}%` }}></i></a></li>`);

const PeerRow = memo(({ n }) => html`<tr>
  <td><${Peer} id=${n.peer_id} /></td>
  ${n.alive ? html`
    <td><${Level} of=${busy(n)} title=${`CPU: ${percent(busy(n))}`} /></td>
    <td><${Level} of=${n.use ? n.use.memory_used / n.use.memory_total : 0} title=${n.use && `memory: ${bytes(n.use.memory_used)} of ${bytes(n.use.memory_total)}`} /></td>
    <td class="num">${count(n.running_tasks)}</td>` : html`<td colspan="3"><${PeerState} n=${n} /></td>`}
</tr>`);

function Peers() {
  const nodes = live.status.value?.nodes;
  if (!nodes) return null;
  const rows = nodes.rows.filter((n) => !isGone(n));
  return html`<section class="part">
    <div class="head"><h2>Peers</h2><span class="soft">CPU and memory include all processes</span><a class="more" href=${to('peers')}>Details</a></div>
    ${rows.length > most.list
      ? html`<div class="sheet"><ul class="cells">${rows.map((n) => html`<${Cell} key=${n.peer_id} n=${n} />`)}</ul>
          <p class="say soft">Each square is a peer, filled by its CPU use. On average they are ${percent(rows.reduce((all, n) => all + busy(n), 0) / rows.length)} busy.</p></div>`
      : html`<div class="sheet scroll"><table>
          <thead><tr><th>Name</th><th>CPU</th><th>Memory</th><th class="num">Tasks</th></tr></thead>
          <tbody>${rows.map((n) => html`<${PeerRow} key=${n.peer_id} n=${n} />`)}</tbody></table></div>`}
  </section>`;
}

/** isAboutOtherJob tells a warning about one job, such as a deadlock, that would mislead on the page of the job id. */
const isAboutOtherJob = (text, id) => /^job [0-9a-f]{16} /.test(text) && !text.startsWith(`job ${id}`);

/** Warnings are those of the cluster's membership, links and jobs. On the page of one job, other jobs are left out. */
const Warnings = ({ one }) => (live.status.value.warnings ?? []).filter(({ text }) => !(one && isAboutOtherJob(text, one))).map(({ text, peer_ids: peers }) => {
  const names = (peers ?? []).slice(0, 3).map(peerName).join(', ');
  const more = peers?.length > 3 ? ` and ${count(peers.length - 3)} more` : '';
  return html`<p class="note warn" key=${text}>${names && `${names}${more}: `}${named(text)}</p>`;
});

/** Waits says why the first few jobs wait. A deadlock is among the warnings. */
const Waits = () => (live.jobs.value?.rows ?? []).filter((j) => j.waiting && !j.waiting.deadlock).slice(0, most.waits).map((j) => html`
  <p class="note warn" key=${j.job_id}><a href=${to('overview', '', { job: j.job_id })}>${j.name || j.program}</a> is ${named(j.waiting.reason)}</p>`);

function View() {
  const of = live.functions.value;
  if (!live.status.value || (!of && !live.problem.value)) return html`<p class="soft">Loading…</p>`;
  const empty = of?.functions?.length === 0;
  const one = job.value || (recorded && live.jobs.value?.rows[0]?.job_id);
  const jobs = live.jobs.value?.rows ?? [];
  const explained = one || (jobs.find((j) => !known(j.end_time) && !j.waiting) ?? jobs.find((j) => isCurrent(j.job_id)))?.job_id;
  return html`
    ${one && html`<${JobHead} id=${one} />`}
    <${Answered} peers=${of?.peers} />
    <${Warnings} one=${one} />
    ${of && !empty && html`<${Figures} />`}
    <${Wrong} />
    ${!one && html`<${Waits} />`}
    ${explained && html`<${Breakdown} id=${explained} />`}
    ${of && !empty && html`<${StreamNow} job=${one} />`}
    <div class="columns">
      <div>${empty ? html`<${NoTasks} />` : html`<${Functions} />`}${one ? html`<${Logs} id=${one} />` : html`<${Jobs} />`}</div>
      <${Peers} />
    </div>`;
}

export const overview = { id: 'overview', key: 'o', title: 'Overview', View };
