// What several views show in the same way: times, states, names that lead somewhere, and
// what is said when there is nothing to show.

import { html, useEffect, useSignal } from './ui.js';
import { ago, count, day, duration, exact, known, packageOf } from './format.js';
import { hue } from './colors.js';
import { now, peerName, recorded } from './data.js';
import { to } from './route.js';

/** past says how long ago something was; in a report, which is read later, when it was. */
export const past = (time) => (recorded ? day(time) : ago(time, now.value));

/** Ago says how long ago something was; the exact time is its title. */
export function Ago({ time }) {
  if (!known(time)) return null;
  return html`<time datetime=${time} title=${exact(time)}>${past(time)}</time>`;
}

/** Took is a duration in nanoseconds; the exact one is its title. */
export function Took({ ns }) {
  if (ns === undefined || ns === null) return null;
  return html`<span title=${`${count(ns / 1e3)} µs`}>${duration(ns)}</span>`;
}

// Each state of a task: to which of four groups it belongs, and what people call it.
const states = {
  PENDING_ARGS_AVAIL: ['waiting', 'waiting for arguments'],
  PENDING_NODE_ASSIGNMENT: ['waiting', 'waiting for resources'],
  PENDING_ARGS_FETCH: ['waiting', 'fetching arguments'],
  SUBMITTED_TO_WORKER: ['waiting', 'starting'],
  RUNNING: ['running', 'running'],
  RUNNING_IN_GET: ['running', 'blocked in Get'],
  RUNNING_IN_WAIT: ['running', 'blocked'],
  FINISHED: ['finished', 'finished'],
  FAILED: ['failed', 'failed'],
};

/** groupOf is waiting, running, finished or failed. */
export const groupOf = (state) => states[state]?.[0] ?? 'waiting';

/** statesOf are the names of the states of a group. */
export const statesOf = (group) => Object.keys(states).filter((name) => states[name][0] === group);

/** State says an attempt's state in words; its name in lists and filters is the title. */
export function State({ of: { state, type, retried, rerun } }) {
  const queued = type === 'ACTOR_TASK' && ['PENDING_NODE_ASSIGNMENT', 'SUBMITTED_TO_WORKER'].includes(state);
  if (queued) return html`<span class="state waiting" title=${state}>waiting for its actor</span>`;
  if (retried) return html`<span class="soft" title=${state}>failed, retried</span>`;
  if (rerun) return html`<span class="soft" title=${state}>rerun for a lost result: ${states[state]?.[1] ?? state}</span>`;
  return html`<span class="state ${groupOf(state)}" title=${state}>${states[state]?.[1] ?? state}</span>`;
}

/** words makes words of a name such as PEER_DIED. */
export const words = (name) => name.toLowerCase().replaceAll('_', ' ');

/** sum adds the counts of states up: { waiting, running, finished, failed, total }. */
export function sum(counts) {
  const all = { waiting: 0, running: 0, finished: 0, failed: 0, total: 0 };
  for (const [state, n] of Object.entries(counts ?? {})) {
    all[groupOf(state)] += n;
    all.total += n;
  }
  return all;
}

/** Share is a bar of what became of tasks, given what sum makes. */
export function Share({ of }) {
  const said = ['finished', 'failed', 'running', 'waiting'].filter((group) => of[group] > 0);
  const text = said.map((group) => `${count(of[group])} ${group}`).join(', ') || 'none';
  return html`<span class="share" role="img" aria-label=${text} title=${text}>
    ${said.map((group) => html`<i key=${group} class=${group} style=${{ flexGrow: of[group] / of.total }}></i>`)}
  </span>`;
}

/** percent writes a share of 0 to 1. */
export const percent = (share) => `${Math.round(share * 100)} %`;

/** Level is a bar that is full at 1, in the colour of a function if it is about one. */
export const Level = ({ of, title, func }) => html`<span class="level" title=${title}>
  <i style=${{ width: `${100 * Math.min(1, of)}%`, background: func ? `var(--f${hue(func)})` : '' }}></i></span>`;

/** Func is a function's name with its colour. It leads to its tasks. */
export function Func({ name, job, pick }) {
  const [, group] = /^placement group ([0-9a-f]{40})$/.exec(name) ?? []; // stands for a function among demands
  if (group) return html`<${Group} id=${group} />`;
  const pkg = packageOf(name);
  return html`<a class="func ${pick ? 'pick' : ''}" href=${to('tasks', '', { ...(job && { job }), func: name })} title=${name}>
    <${Swatch} name=${name} />${pkg && html`<span class="pkg">${pkg}</span>`}<b>${name.slice(pkg.length)}</b>
  </a>`;
}

/** Swatch is a function's colour. */
export const Swatch = ({ name }) => html`<i class="swatch" style=${{ background: `var(--f${hue(name)})` }}></i>`;

/**
 * number is a task's place among the calls of the process that made it: #303. Tasks of tasks have that of the one that
 * submitted them in front: #303.1, if `parent` has its ID.
 */
export const number = (id, parent) => `#${parent ? `${parseInt(parent.slice(-8), 16)}.` : ''}${parseInt(id.slice(-8), 16)}`;

/** Task leads to a task. */
export const Task = ({ id, parent, pick, children }) => html`
  <a class="task ${pick ? 'pick' : ''}" href=${to('task', id)} title=${id}>${children ?? number(id, parent)}</a>`;

/** put is the function of objects that no task returned. */
export const put = 'raygo.Put';

/** Maker says where an object comes from. Only a task that is known can be led to. */
export function Maker({ o, pick }) {
  if (!o.func_name || o.func_name === put) return html`<span class="soft">${o.func_name ? 'Put' : number(o.task_id)}</span>`;
  return html`<${Func} name=${o.func_name} /> <${Task} id=${o.task_id} pick=${pick} />`;
}

/** Holders are the peers that have an object. */
export const Holders = ({ o }) => (o.holders ?? [o.peer_id]).map((id) => html`<${Peer} key=${id} id=${id} /> `);

/** isGone says that a peer went on purpose, or that somebody has declared it lost: it is no trouble any more. */
export const isGone = (n) => ['LEFT', 'EXPELLED'].includes(n.state) || ['person', 'provider'].includes(n.proof);

/** Group leads to a placement group. */
export const Group = ({ id }) => html`<a href=${to('groups', id)} title=${id}>group ${number(id)}</a>`;

/** Fact is an entry in a list of facts. */
export const Fact = ({ title, children }) => html`<div><dt>${title}</dt><dd>${children}</dd></div>`;

/** Peer leads to a peer, by the name that people call it. */
export const Peer = ({ id }) => (id ? html`<a class="peer" href=${to('peers', id)} title=${id}>${peerName(id)}</a>` : null);

/** Answered says so if not every peer answered. */
export function Answered({ peers }) {
  if (!peers || peers.answered >= peers.asked) return null;
  return html`<p class="note warn">${peers.answered} of ${peers.asked} peers responded, so this data is incomplete.</p>`;
}

/** Forgotten says how many rows of a list the peers have dropped. */
export function Forgotten({ list }) {
  if (!list?.forgotten) return null;
  return html`<p class="note">Older entries that are no longer listed: ${count(list.forgotten)}.</p>`;
}

/** Empty says why there is nothing to see, and what to do next. */
export const Empty = ({ title, children }) => html`<div class="empty"><h2>${title}</h2>${children}</div>`;

/** Wrong says what went wrong with an answer, and what to do. */
export const Wrong = ({ error }) => (error ? html`<p class="note bad" role="alert">${error}</p>` : null);

/** Copy puts a text on the clipboard. */
export function Copy({ text, label = 'Copy', title }) {
  const done = useSignal(false);
  useEffect(() => {
    if (!done.value) return undefined;
    const timer = setTimeout(() => { done.value = false; }, 1500);
    return () => clearTimeout(timer);
  }, [done.value]);
  const copy = () => navigator.clipboard.writeText(text).then(() => { done.value = true; }, () => {});
  return html`<button type="button" class="copy" title=${title} onClick=${copy}>${done.value ? 'Copied' : label}</button>`;
}

/** Line is a command to type, with a button that copies it. */
export const Line = ({ text }) => html`<div class="line"><code>${text}</code><${Copy} text=${text} /></div>`;
