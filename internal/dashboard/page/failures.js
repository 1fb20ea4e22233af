// What tasks failed with: causes first, and those that say the same together, whatever job they are of.

import { computed, html, memo, useSignal } from './ui.js';
import { jobName, live, named, recorded } from './data.js';
import { count, plural } from './format.js';
import { Func, past, words } from './parts.js';
import { job, to } from './route.js';

// Failures that follow from something else: that a job ended, or that somebody cancelled.
const follow = ['JOB_ENDED', 'TASK_CANCELLED'];

/** depth is how far a failure is from what went wrong first. */
const depth = ({ group }) => (follow.includes(group.error_type) ? 2 : group.cause_func_name ? 1 : 0);

/** failures are all that functions failed with: { name, job, group }, causes first, and of those the latest. */
export const failures = computed(() => {
  const all = [];
  for (const row of live.functions.value?.functions ?? []) {
    for (const group of row.failures ?? []) all.push({ name: row.func_name, job: row.job_id, group });
  }
  return all.sort((a, b) => a.group.retried - b.group.retried || depth(a) - depth(b) || (a.group.first < b.group.first ? 1 : -1));
});

/** gist is what failures that say the same have in common. */
const gist = ({ name, group }) => [
  name, group.retried, group.rerun, group.error_type, group.cause_func_name, group.error_message.replace(/\b[0-9a-f]*\d[0-9a-f]*\b/gi, '0'),
].join(' ');

/** merged makes one of those that say the same in several jobs. */
function merged(all) {
  const found = new Map();
  for (const f of all) {
    const key = gist(f), have = found.get(key);
    if (!have) found.set(key, { ...f, jobs: [f.job] });
    else {
      const [a, b] = [have.group, f.group];
      have.jobs.push(f.job);
      have.group = { ...a, count: a.count + b.count, first: a.first < b.first ? a.first : b.first, last: a.last > b.last ? a.last : b.last };
    }
  }
  return [...found.values()];
}

/** Failure says what tasks of a function failed with, how many and when, and leads to one of them, and to what it failed by. */
const Failure = memo(({ name, jobs, group }) => {
  const of = jobs.length === 1 ? jobs[0] : '';
  const one = group.task_id ? to('task', group.task_id) : to('tasks', '', { ...(of && { job: of }), func: name, state: 'failed' });
  const cause = group.cause_func_name;
  return html`<li class="trouble ${group.retried ? 'retried' : ''}">
  <span class="times" title=${plural(group.count, group.retried || group.rerun ? 'failed attempt' : 'failed task')}>${count(group.count)}×</span>
  <${Func} name=${name} job=${of} />
  <span class="message">
    ${group.retried && html`<span class="soft">retried: </span>`}
    ${group.rerun && html`<span class="soft">in a rerun for a lost result: </span>`}
    ${cause && html`<span class="soft">never ran because <a href=${to('task', group.cause_task_id)}>${cause}</a> failed: </span>`}
    <a class="pick" href=${one} title=${`${group.error_type}: ${group.error_message}`}>
      ${group.error_type !== 'TASK_ERROR' && html`<span class="bad">${words(group.error_type)}:</span> `}${named(group.error_message)}</a></span>
  <span class="since" title=${`since ${past(group.first)}`}>
    ${!job.value && !recorded && of && `${jobName(of)}, `}${jobs.length > 1 && `${jobs.length} jobs, `}${past(group.last)}</span>
</li>`;
});

/** Failures are items of a list: so many, and the others when they are asked for. */
export function Failures({ all, most }) {
  const whole = useSignal(false);
  const kinds = merged(all);
  const few = !whole.value && kinds.length > most + 1;
  return html`
    ${(few ? kinds.slice(0, most) : kinds).map((f) => html`<${Failure} key=${gist(f)} ...${f} />`)}
    ${few && html`<li class="trouble"><span></span><button type="button" class="link" onClick=${() => { whole.value = true; }}>
      ${plural(kinds.length - most, 'more kind')} of failure</button></li>`}`;
}
