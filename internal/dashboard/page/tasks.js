// A table of tasks. Rows are filtered and paged where they are, by the peers.

import { html, memo, useEffect, useRef, useSignal } from './ui.js';
import { hue } from './colors.js';
import { get, named, now, peerNames, useAnswer } from './data.js';
import { clock, count, exact, known, nanos, plural, running } from './format.js';
import { byFunction, total } from './counts.js';
import { Failures, failures } from './failures.js';
import { FunctionTable, NoTasks } from './functions.js';
import { Answered, Forgotten, Func, Peer, State, Task, Took, Wrong, groupOf, number, statesOf } from './parts.js';
import { go, job, route, to } from './route.js';

const size = 100; // rows of a page
const groups = ['running', 'waiting', 'finished', 'failed'];

/** ofAttempts says that filters ask for attempts. Otherwise a list has the one attempt of each task that gives it its state. */
const ofAttempts = (query) => query.getAll('filter').some((text) => /^(attempt|retried|rerun)!?=/.test(text));

/** peerCalled is the ID of the peer that the page calls so, if there is one. */
const peerCalled = (name) => [...peerNames.value].find(([, called]) => called === name)?.[0];

/** forPeers is a filter as peers take it: they know neither the page's names of peers, nor exceptions as types of errors. */
function forPeers(text) {
  const [, column, is, value] = /^\s*(\w+)\s*(!?=)\s*(.*)$/s.exec(text) ?? [];
  if (column === 'peer_id') return `peer_id${is}${peerCalled(value) ?? value}`;
  return column === 'error_type' && /^[A-Z]\w*[a-z]/.test(value) ? `exception${is}${value}` : text;
}

/** path is the question for what the address says: a group of states is all but those of the others. */
function path(query, state, rest) {
  const q = new URLSearchParams(Object.entries({ job: query.get('job'), ...rest }).filter(([, value]) => value));
  const filter = (text) => q.append('filter', text);
  if (query.get('func')) filter(`func_name=${query.get('func')}`);
  if (state) {
    const [only, ...more] = statesOf(state);
    if (more.length === 0) filter(`state=${only}`);
    else groups.filter((g) => g !== state).flatMap(statesOf).forEach((name) => filter(`state!=${name}`));
  }
  query.getAll('filter').map(forPeers).forEach(filter);
  if (!ofAttempts(query)) ['retried=false', 'rerun=false'].forEach(filter);
  return `api/tasks?${q}`;
}

function Tab({ state, query, n }) {
  return html`<a href=${to('tasks', '', kept({ state }))} aria-current=${(query.get('state') ?? '') === state ? 'true' : null}
    class=${n > 0 ? state : ''}>${state ? state[0].toUpperCase() + state.slice(1) : 'All'} <span>${n === undefined ? '–' : count(n)}</span></a>`;
}

/** AskedTab is a Tab whose number takes a question of its own. */
function AskedTab({ state, query }) {
  const { value, busy } = useAnswer(path(query, state, { limit: 1 }), 2000).value;
  return html`<${Tab} state=${state} query=${query} n=${busy ? undefined : value?.total} />`;
}

/** States has how many tasks each group has, of those that the address narrows the list to. */
function States({ query }) {
  const func = query.get('func');
  const of = query.has('filter') ? null : func ? byFunction.value.find((row) => row.name === func)?.of : total.value;
  return html`<div class="choice" role="group" aria-label="State">
    ${['', ...groups].map((state) => html`<${of ? Tab : AskedTab} key=${state} state=${state} query=${query} n=${of?.[state || 'total']} />`)}
  </div>`;
}

/** kept is the query of the address with other values, from the first page on. */
function kept(other) {
  const { query } = route.value;
  return { func: query.get('func'), state: query.get('state'), filter: query.getAll('filter'), sort: query.get('sort'), ...other };
}

/** exists asks whether any task meets a filter: the page knows only the most frequent names. */
const exists = (filter) => get(`api/tasks?${new URLSearchParams({ limit: 1, ...job.value && { job: job.value }, filter })}`).then(({ total: n }) => n > 0, () => false);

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
    const narrow = (filter) => go('tasks', '', kept({ filter: [...kept({}).filter, filter] }));
    wrong.value = '';
    if (/^[0-9a-f]{40}$/i.test(text)) go('task', text.toLowerCase());
    else if (/^#\d+(\.\d+)?$/.test(text)) wrong.value = await numbered(text).catch((err) => err.message);
    else if (names.includes(text)) go('tasks', '', kept({ func: text }));
    else if (peerCalled(text)) narrow(`peer_id=${text}`);
    else if (text && await exists(`func_name=${text}`)) go('tasks', '', kept({ func: text }));
    else if (text && await exists(`function=${text}`)) narrow(`function=${text}`);
    else if (like.length === 1) go('tasks', '', kept({ func: like[0] }));
    else if (text.includes('=') && !like.length) narrow(text);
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
      ${['peer_id=', 'worker_pid=', 'error_type=', 'parent_task_id=', 'actor_id=', 'placement_group_id=', 'function=', 'retried=true', 'rerun=true', 'attempt=', 'depth=', 'state!='].map((text) => html`<option key=${text} value=${text}></option>`)}
    </datalist>
    <span id="found" class="bad" role="status">${wrong.value}</span>
  </form>`;
}

function Chosen() {
  const { func, filter } = kept({});
  const drop = (text, query) => html`<a key=${text} class="token" href=${to('tasks', '', kept(query))} title="Remove this filter">${text}<span aria-hidden="true"> ×</span></a>`;
  return html`${func && drop(func, { func: '' })}${filter.map((text) => drop(text, { filter: filter.filter((f) => f !== text) }))}`;
}

/** columns are what rows are sorted by, if all of them are here, or `sort` at the peers. Those that began are for tasks that did. */
const columns = [
  { title: 'Task', by: (r) => r.task_id },
  { title: 'Function', by: (r) => r.func_name },
  { title: 'State', by: (r) => r.state },
  { title: 'Duration', sort: 'duration', kind: 'num', began: true },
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

const Row = memo(({ r, longest }) => {
  const began = known(r.start_time);
  const waits = groupOf(r.state) === 'waiting';
  const why = named((r.cause_task_id && `its argument from ${r.cause_func_name} ${number(r.cause_task_id)} failed`) || r.error_message || r.progress || (r.state === 'PENDING_NODE_ASSIGNMENT' && r.reason) || '');
  return html`<tr>
    <td><${Task} id=${r.task_id} parent=${r.parent_task_id} pick />${r.attempt > 0 && html` <span class="soft">attempt ${r.attempt + 1}</span>`}</td>
    <td><${Func} name=${r.func_name} />${r.function && r.function !== r.func_name && html` <span class="soft">${r.function}</span>`}</td>
    <td><${State} of=${r} />${waits && html` <span class="soft"><${Since} time=${r.creation_time} /></span>`}</td>
    ${longest > 0 && html`
      <td class="num">${began && (known(r.end_time) ? html`<${Took} ns=${nanos(r.start_time, r.end_time)} />` : html`<${Since} time=${r.start_time} />`)}</td>
      <td class="lasted">${began && html`<${Lasted} r=${r} longest=${longest} />`}</td>
      <td>${began && html`<time datetime=${r.start_time} title=${exact(r.start_time)}>${clock(r.start_time)}</time>`}</td>
      <td>${!waits && html`<${Peer} id=${r.peer_id} />`}</td>`}
    <td class="wide"><span class="cut ${r.error_message && !r.retried ? 'bad' : 'soft'}" title=${why}>${why}</span></td>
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
  const sort = query.get('sort');
  const asked = path(query, query.get('state'), { limit: size, page, sort });
  const answer = useAnswer(asked, page ? 0 : 2000);
  const by = useSignal(null);
  const held = useSignal(false); // rows stay where they are while somebody points at them
  const shown = useRef(null);
  useEffect(() => { held.value = false; by.value = null; }, [asked]);
  const { value, error, busy } = answer.value;
  if (!held.value || !shown.current || busy || !value) shown.current = value;
  const list = shown.current;
  if (list && list.total === 0 && !list.forgotten && !query.get('func') && !query.get('state') && query.getAll('filter').length === 0) return html`<${NoTasks} />`;
  const whole = list && !list.truncated && !page && !sort;
  const longest = lengthOf(list?.rows ?? []);
  const turn = (at) => { by.value = by.value?.at !== at ? { at, down: false } : by.value.down ? null : { at, down: true }; };
  const title = (c, at) => {
    if (c.sort) return html`<button type="button" onClick=${() => go('tasks', '', kept({ sort: sort ? '' : c.sort }))}>${c.title}</button>`;
    return whole && c.by ? html`<button type="button" onClick=${() => turn(at)}>${c.title}</button>` : c.title || html`<span class="hidden">${c.said}</span>`;
  };
  const order = (c, at) => (sort && c.sort ? 'descending' : by.value?.at === at ? (by.value.down ? 'descending' : 'ascending') : null);
  return html`
    <div class="bar"><${States} query=${query} /><${Chosen} /><${Find} /></div>
    <${Wrong} error=${error} /><${Answered} peers=${list?.peers} /><${Forgotten} list=${list} />
    <${OneFunction} name=${query.get('func')} />
    ${list && html`<section class="part">
      <div class="sheet scroll ${busy ? 'busy' : ''}" onPointerEnter=${() => { held.value = true; }} onPointerLeave=${() => { held.value = false; }}>
      <table class=${longest ? '' : 'waits'}>
        <thead><tr>${columns.map((c, at) => (longest > 0 || !c.began) && html`
          <th key=${at} class=${c.kind} aria-sort=${order(c, at)}>${title(c, at)}</th>`)}</tr></thead>
        <tbody>${sorted(list.rows, whole ? by.value : null).map((r) => html`<${Row} key=${`${r.task_id} ${r.attempt} ${r.state === 'FAILED'}`} r=${r} longest=${longest} />`)}</tbody>
      </table>
      ${list.rows.length === 0 && html`<p class="quiet">No tasks match. <a href=${to('tasks')}>Show all</a></p>`}
      </div>
      <div class="pages">
        <span>${list.rows.length > 0 && `${list.total > list.rows.length ? `${count(list.rows.length)} of ` : ''}${plural(list.total, ofAttempts(query) ? 'attempt' : 'task')}${sort ? ', longest first' : by.value ? '' : ', newest first'}`}
          ${!page && held.value && html`<span class="soft">; paused while you hover</span>`}</span>
        ${page && html`<a href=${to('tasks', '', kept({}))}>${sort ? 'Longest' : 'Newest'}</a>`}
        ${list.next && html`<a href=${to('tasks', '', kept({ page: list.next }))}>${sort ? 'Shorter' : 'Older'}</a>`}
      </div>
    </section>`}`;
}

export const tasks = { id: 'tasks', key: 't', title: 'Tasks', View };
