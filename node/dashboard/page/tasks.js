// A table of tasks. Rows are filtered and paged where they are, by the peers.

import { computed, html, memo, useEffect, useRef, useSignal } from './ui.js';
import { hue } from './colors.js';
import { get, named, now, useAnswer } from './data.js';
import { clock, count, exact, known, nanos, plural, running } from './format.js';
import { byFunction } from './counts.js';
import { Failures, failures } from './failures.js';
import { FunctionTable, NoTasks } from './functions.js';
import { Answered, Forgotten, Func, Peer, State, Task, Took, Wrong, groupOf, number, statesOf } from './parts.js';
import { go, job, route, to } from './route.js';

const size = 100; // rows of a page
const groups = ['running', 'waiting', 'finished', 'failed'];

/** path is the question for what the address says: a group of states is all but those of the others. */
function path(query) {
  const q = new URLSearchParams({ limit: size });
  const filter = (text) => q.append('filter', text);
  if (query.get('job')) q.set('job', query.get('job'));
  if (query.get('page')) q.set('page', query.get('page'));
  if (query.get('func')) filter(`func_name=${query.get('func')}`);
  const state = query.get('state');
  if (state) {
    const [only, ...more] = statesOf(state);
    if (more.length === 0) filter(`state=${only}`);
    else groups.filter((g) => g !== state).flatMap(statesOf).forEach((name) => filter(`state!=${name}`));
  }
  query.getAll('filter').forEach(filter);
  return `api/tasks?${q}`;
}

/** counts are how many tasks each group has, of the function that is chosen if any. */
const counts = computed(() => {
  const func = route.value.query.get('func');
  const all = { running: 0, waiting: 0, finished: 0, failed: 0, total: 0 };
  let retries = 0;
  for (const row of byFunction.value) {
    if (func && func !== row.name) continue;
    for (const name of Object.keys(all)) all[name] += row.of[name];
    retries += row.retries;
  }
  return { ...all, retries };
});

function States({ chosen }) {
  const tab = (name, title, n) => html`<a key=${name} href=${to('tasks', '', kept({ state: name }))} aria-current=${(chosen ?? '') === name ? 'true' : null}
    class=${n > 0 ? name : ''}>${title} <span>${count(n)}</span></a>`;
  return html`<div class="choice" role="group" aria-label="State">
    ${tab('', 'All', counts.value.total)}
    ${groups.map((name) => tab(name, name[0].toUpperCase() + name.slice(1), counts.value[name]))}
  </div>`;
}

/** kept is the query of the address with other values, from the first page on. */
function kept(other) {
  const { query } = route.value;
  return { func: query.get('func'), state: query.get('state'), filter: query.getAll('filter'), ...other };
}

/** numbered goes to the task of a number such as #303 or #303.1, or to the list of those that have it. It returns what is wrong. */
async function numbered(text) {
  const own = text.slice(1).split('.').at(-1);
  const query = new URLSearchParams({ limit: 1000, ...job.value && { job: job.value }, filter: `number=${own}` });
  const { rows } = await get(`api/tasks?${query}`);
  const ids = new Set(rows.filter((r) => number(r.task_id, r.parent_task_id) === text).map((r) => r.task_id));
  if (ids.size === 1) go('task', [...ids][0]);
  else if (rows.length) go('tasks', '', { filter: `number=${own}` });
  else return `No task has the number ${text}${job.value ? ' in this job' : ''}.`;
  return '';
}

/** Find takes a task's ID or number, a function's name, or a filter such as the commands take. */
function Find() {
  const wrong = useSignal('');
  const find = async (event) => {
    event.preventDefault();
    const field = event.target.elements.find;
    const text = field.value.trim();
    const names = byFunction.value.map((row) => row.name);
    const like = names.filter((name) => name.toLowerCase().includes(text.toLowerCase()));
    wrong.value = '';
    if (/^[0-9a-f]{40}$/i.test(text)) go('task', text.toLowerCase());
    else if (/^#\d+(\.\d+)?$/.test(text)) wrong.value = await numbered(text).catch((err) => err.message);
    else if (text.includes('=')) go('tasks', '', kept({ filter: [...kept({}).filter, text] }));
    else if (names.includes(text) || like.length === 1) go('tasks', '', kept({ func: names.includes(text) ? text : like[0] }));
    else if (text) wrong.value = like.length ? `${like.length} functions match: type more of the name.` : 'No function matches.';
    if (wrong.value) return;
    field.value = '';
    field.blur(); // j and k go through what was found
  };
  return html`<form class="find" onSubmit=${find} role="search">
    <input type="search" name="find" list="finds" autocomplete="off" spellcheck=${false} aria-label="Function, number or ID of a task, or filter"
      placeholder="Function, #number, ID, or column=value" aria-describedby="found" />
    <datalist id="finds">
      ${byFunction.value.map((row) => html`<option key=${row.name} value=${row.name}></option>`)}
      ${['peer_id=', 'worker_pid=', 'error_type=', 'parent_task_id=', 'actor_id=', 'placement_group_id=', 'attempt=', 'depth=', 'state!='].map((text) => html`<option key=${text} value=${text}></option>`)}
    </datalist>
    <span id="found" class="bad" role="status">${wrong.value}</span>
  </form>`;
}

function Chosen() {
  const { func, filter } = kept({});
  const drop = (text, query) => html`<a key=${text} class="token" href=${to('tasks', '', kept(query))} title="Remove this filter">${text}<span aria-hidden="true"> ×</span></a>`;
  return html`${func && drop(func, { func: '' })}${filter.map((text) => drop(text, { filter: filter.filter((f) => f !== text) }))}`;
}

/** columns are what rows are sorted by, if all of them are here. Those that began are for tasks that did. */
const columns = [
  { title: 'Task', by: (r) => r.task_id },
  { title: 'Function', by: (r) => r.func_name },
  { title: 'State', by: (r) => r.state },
  { title: 'Duration', by: (r) => (known(r.start_time) ? nanos(r.start_time, r.end_time) : -1), kind: 'num', began: true },
  { title: '', said: 'Length', kind: 'lasted', began: true },
  { title: 'Started', by: (r) => r.start_time ?? '', began: true },
  { title: 'Where', by: (r) => r.peer_id, began: true },
  { title: '', said: 'Why', kind: 'wide' },
];

/** Since is how long something goes on. */
const Since = ({ time }) => html`<span title=${`since ${exact(time)}`}>${running(nanos(time, '', now.value))}</span>`;

/** Lasted is a bar as long as the task ran, beside the longest of the page. */
const Lasted = ({ r, longest }) => {
  const ns = Math.max(0, nanos(r.start_time, r.end_time, now.value));
  return html`<i style=${{ width: `${Math.min(100, (100 * ns) / longest)}%`, background: r.error_type ? 'var(--failed)' : `var(--f${hue(r.func_name)})` }}></i>`;
};

const Row = memo(({ r, longest, again }) => {
  const began = known(r.start_time);
  const waits = groupOf(r.state) === 'waiting';
  const why = named(r.error_message || r.progress || (r.state === 'PENDING_NODE_ASSIGNMENT' && r.reason) || '');
  return html`<tr>
    <td><${Task} id=${r.task_id} parent=${r.parent_task_id} pick />${r.attempt > 0 && html` <span class="soft">retry ${r.attempt}</span>`}</td>
    <td><${Func} name=${r.func_name} /></td>
    <td><${State} state=${r.state} type=${r.type} again=${again} />${waits && html` <span class="soft"><${Since} time=${r.creation_time} /></span>`}</td>
    ${longest > 0 && html`
      <td class="num">${began && (known(r.end_time) ? html`<${Took} ns=${nanos(r.start_time, r.end_time)} />` : html`<${Since} time=${r.start_time} />`)}</td>
      <td class="lasted">${began && html`<${Lasted} r=${r} longest=${longest} />`}</td>
      <td>${began && html`<time datetime=${r.start_time} title=${exact(r.start_time)}>${clock(r.start_time)}</time>`}</td>
      <td>${!waits && html`<${Peer} id=${r.peer_id} />`}</td>`}
    <td class="wide"><span class="cut ${r.error_message && !again ? 'bad' : 'soft'}" title=${why}>${why}</span></td>
  </tr>`;
});

function sorted(rows, by) {
  if (!by) return rows;
  const value = columns[by.at].by;
  return [...rows].sort((a, b) => (value(a) < value(b) ? -1 : 1) * (by.down ? -1 : 1));
}

/** OneFunction is what is counted of the function that tasks are narrowed to, and what they failed with. */
function OneFunction({ name }) {
  const row = byFunction.value.find((r) => r.name === name);
  if (!row) return null;
  const failed = failures.value.filter((f) => f.name === name);
  return html`<section class="part"><${FunctionTable} rows=${[row]} /></section>
    ${failed.length > 0 && html`<section class="part"><ul class="sheet"><${Failures} all=${failed} most=${3} /></ul></section>`}`;
}

/**
 * lengthOf is what the longest bar stands for, in nanoseconds; 0 if no task has begun. It is a power
 * of two, so that bars stay as they are while rows come and go.
 */
function lengthOf(rows) {
  const began = rows.filter((r) => known(r.start_time));
  const longest = Math.max(...began.map((r) => Math.max(nanos(r.start_time, r.end_time, now.peek()), known(r.end_time) ? 1 : 1e9)));
  return began.length ? 2 ** Math.ceil(Math.log2(longest)) : 0;
}

function View({ args }) {
  const { query } = args;
  const page = query.get('page') ?? '';
  const from = Number(query.get('from') ?? 0);
  const answer = useAnswer(path(query), page ? 0 : 2000);
  const by = useSignal(null);
  const held = useSignal(false); // rows stay where they are while somebody points at them
  const shown = useRef(null);
  useEffect(() => { held.value = false; by.value = null; }, [path(query)]);
  const { value, error, busy } = answer.value;
  if (!held.value || !shown.current || busy) shown.current = value;
  const list = shown.current;
  if (list && list.total === 0 && !list.forgotten && !query.get('func') && !query.get('state') && query.getAll('filter').length === 0) return html`<${NoTasks} />`;
  const whole = list && !list.truncated && !page;
  const longest = lengthOf(list?.rows ?? []);
  const last = new Map(); // attempts of tasks
  for (const r of list?.rows ?? []) last.set(r.task_id, Math.max(r.attempt, last.get(r.task_id) ?? 0));
  const turn = (at) => { by.value = by.value?.at !== at ? { at, down: false } : by.value.down ? null : { at, down: true }; };
  return html`
    <div class="bar"><${States} chosen=${query.get('state')} /><${Chosen} /><${Find} /></div>
    <${Wrong} error=${error} /><${Answered} peers=${list?.peers} /><${Forgotten} list=${list} />
    <${OneFunction} name=${query.get('func')} />
    ${list && html`<section class="part">
      <div class="sheet scroll ${busy ? 'busy' : ''}" onPointerEnter=${() => { held.value = true; }} onPointerLeave=${() => { held.value = false; }}>
      <table class=${longest ? '' : 'waits'}>
        <thead><tr>${columns.map((c, at) => (longest > 0 || !c.began) && html`
          <th key=${at} class=${c.kind} aria-sort=${by.value?.at === at ? (by.value.down ? 'descending' : 'ascending') : null}>
            ${whole && c.by ? html`<button type="button" onClick=${() => turn(at)}>${c.title}</button>` : c.title || html`<span class="hidden">${c.said}</span>`}</th>`)}</tr></thead>
        <tbody>${sorted(list.rows, whole ? by.value : null).map((r) => html`<${Row} key=${`${r.task_id} ${r.attempt} ${r.state === 'FAILED'}`} r=${r} longest=${longest} again=${r.attempt < last.get(r.task_id)} />`)}</tbody>
      </table>
      ${list.rows.length === 0 && html`<p class="quiet">No tasks match. <a href=${to('tasks')}>Show all</a></p>`}
      </div>
      <div class="pages">
        <span>${list.rows.length > 0 && `${whole ? '' : `${count(from + 1)} to ${count(from + list.rows.length)} of `}${plural(list.total, counts.value.retries ? 'attempt' : 'task')}, newest first`}
          ${!page && held.value && html`<span class="soft">; paused while you hover</span>`}</span>
        ${page && html`<a href=${to('tasks', '', kept({}))}>Newest</a>`}
        ${list.next && html`<a href=${to('tasks', '', kept({ page: list.next, from: from + list.rows.length }))}>Older</a>`}
      </div>
    </section>`}`;
}

export const tasks = { id: 'tasks', key: 't', title: 'Tasks', View };
