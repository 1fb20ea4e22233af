// Actors: a table of them, and the page of one.

import { html, memo } from './ui.js';
import { jobName, named, useAnswer } from './data.js';
import { bytes, count, known, nanos, plural, shape } from './format.js';
import { Logs } from './logs.js';
import { Ago, Answered, Copy, Empty, Fact, Forgotten, Func, Group, Peer, State, Task, Took, Wrong, number } from './parts.js';
import { job, to } from './route.js';
import { Uses } from './uses.js';

const mostActors = 500; // rows of the table
const mostCalls = 20; // on an actor's page

// Each state of an actor: how it is drawn, and what people call it.
const states = {
  ALIVE: ['running', 'alive'],
  RESTARTING: ['waiting', 'restarting'],
  PENDING_CREATION: ['waiting', 'pending'],
  DEPENDENCIES_UNREADY: ['waiting', 'waiting for arguments'],
  DEAD: ['stopped', 'dead'],
};

const ActorState = ({ state }) => html`<span class="state ${states[state]?.[0] ?? ''}" title=${state}>${states[state]?.[1] ?? state}</span>`;

/** why is what an actor waits for, or what it died of. */
const why = (actor) => named(actor.death_cause || actor.reason || '');

/** path asks for the actors that meet filters, in one job or in all. */
export function path(filters, jobID = job.value) {
  const query = new URLSearchParams({ limit: mostActors, ...jobID && { job: jobID } });
  filters.forEach((filter) => query.append('filter', filter));
  return `api/actors?${query}`;
}

const Row = memo(({ actor }) => html`<tr>
  <td><a class="pick" href=${to('actors', actor.actor_id)} title=${actor.actor_id}><b>${actor.class_name}</b> ${number(actor.actor_id)}</a></td>
  <td>${actor.name}${actor.is_detached && html` <span class="soft">detached</span>`}</td>
  <td><${ActorState} state=${actor.state} /></td>
  <td class="num ${actor.unfinished_calls ? '' : 'soft'}">${count(actor.unfinished_calls)}</td>
  <td class="num ${actor.num_restarts ? 'warn' : 'soft'}">${count(actor.num_restarts)}</td>
  <td>${shape(actor.required_resources)}</td>
  <td><${Peer} id=${actor.peer_id} /></td>
  <td><${Ago} time=${actor.creation_time} /></td>
  <td class="wide"><span class="cut soft" title=${why(actor)}>${why(actor)}</span></td>
</tr>`);

/** ActorTable shows an answer to path. */
export const ActorTable = ({ list }) => html`<section class="part">
  <div class="head"><h2>${plural(list.total, 'actor')}</h2>
    ${list.truncated && html`<span class="warn">showing ${count(list.rows.length)}, living ones first; <code>raygo list actors --limit ${list.total}</code> shows all</span>`}</div>
  <div class="sheet scroll"><table>
    <thead><tr><th>Actor</th><th>Name</th><th>State</th><th class="num">Unfinished calls</th><th class="num">Restarts</th>
      <th>Resources</th><th>Peer</th><th>Created</th><th>Reason</th></tr></thead>
    <tbody>${list.rows.map((actor) => html`<${Row} key=${actor.actor_id} actor=${actor} />`)}</tbody>
  </table></div>
</section>`;

function All({ state }) {
  const { value: list, error } = useAnswer(path(state ? [`state=${state}`] : []), 2000).value;
  if (!list) return error ? html`<${Wrong} error=${error} />` : html`<p class="soft">Loading…</p>`;
  if (list.total === 0 && !state) {
    return html`<${Answered} peers=${list.peers} /><${Forgotten} list=${list} />
      <${Empty} title="No actors"><p>Actors appear here when a program creates them, and stay listed after they die.</p><//>`;
  }
  const choice = (name, title) => html`<a key=${name} href=${to('actors', '', { state: name })} aria-current=${state === name ? 'true' : null}>${title}</a>`;
  return html`
    <div class="bar"><div class="choice" role="group" aria-label="State">
      ${choice('', 'All')}${Object.entries(states).map(([name, [, title]]) => choice(name, title[0].toUpperCase() + title.slice(1)))}
    </div></div>
    <${Wrong} error=${error} /><${Answered} peers=${list.peers} /><${Forgotten} list=${list} />
    <${ActorTable} list=${list} />`;
}

const Facts = ({ actor }) => html`<dl class="facts">
  ${actor.name && html`<${Fact} title="Name">${actor.name}${actor.namespace && html` <span class="soft">in ${actor.namespace}</span>`}<//>`}
  ${actor.repr_name && html`<${Fact} title="Repr">${actor.repr_name}<//>`}
  <${Fact} title="Created"><${Ago} time=${actor.creation_time} /><//>
  ${known(actor.end_time) && html`<${Fact} title="Died"><${Ago} time=${actor.end_time} /><//>`}
  ${actor.pid > 0 && html`<${Fact} title="On"><${Peer} id=${actor.peer_id} /> <span class="soft">process ${actor.pid}</span><//>`}
  ${actor.state === 'ALIVE' && html`<${Uses} peer=${actor.peer_id} pid=${actor.pid} />`}
  <${Fact} title="Unfinished calls">${count(actor.unfinished_calls)}<//>
  <${Fact} title="Restarts">${count(actor.num_restarts)}<//>
  ${known(actor.checkpoint_time) && html`<${Fact} title="Checkpoint">
    ${bytes(actor.checkpoint_bytes ?? 0)}, saved <${Ago} time=${actor.checkpoint_time} /><//>`}
  ${shape(actor.required_resources) && html`<${Fact} title="Needs">${shape(actor.required_resources)}<//>`}
  ${actor.placement_group_id && html`<${Fact} title="Placement group"><${Group} id=${actor.placement_group_id} /><//>`}
  ${actor.is_detached && html`<${Fact} title="Lifetime">detached<//>`}
  <${Fact} title="Job"><a href=${to('overview', '', { job: actor.job_id })} title=${actor.job_id}>${jobName(actor.job_id).replace(/^job /, '')}</a><//>
</dl>`;

function Why({ actor }) {
  if (!why(actor)) return null;
  const dead = actor.state === 'DEAD';
  return html`<section class="part">
    <div class="head"><h2>${dead ? 'Why it died' : 'Why it is waiting'}</h2></div>
    ${dead ? html`<div class="sheet reason"><pre>${why(actor)}</pre></div>` : html`<div class="sheet"><p class="say strong">${why(actor)}</p></div>`}
  </section>`;
}

function Calls({ id }) {
  const filter = `actor_id=${id}`;
  const { value: list, error } = useAnswer(`api/tasks?${new URLSearchParams({ limit: mostCalls, filter })}`, 2000).value;
  if (!list?.rows.length) return html`<${Wrong} error=${error} />`;
  return html`<section class="part">
    <div class="head"><h2>Latest calls</h2><a href=${to('tasks', '', { filter })}>All ${count(list.total)}</a></div>
    <div class="sheet scroll"><table><tbody>${list.rows.map((r) => html`<tr key=${`${r.task_id} ${r.attempt}`}>
      <td><${Task} id=${r.task_id} parent=${r.parent_task_id} pick /></td><td><${Func} name=${r.func_name} /></td>
      <td><${State} of=${r} /></td>
      <td class="num">${known(r.start_time) && known(r.end_time) && html`<${Took} ns=${nanos(r.start_time, r.end_time)} />`}</td></tr>`)}</tbody></table></div>
  </section>`;
}

function One({ id }) {
  const { value: list, error } = useAnswer(path([`actor_id=${id}`], ''), 2000).value;
  const actor = list?.rows[0];
  if (!list && !error) return html`<p class="soft">Loading…</p>`;
  if (!actor) return html`<${Wrong} error=${error || `There is no actor ${id}.`} /><${Answered} peers=${list?.peers} /><p><a href=${to('actors')}>All actors</a></p>`;
  return html`
    <div class="title">
      <h2>${actor.class_name} <span class="soft">${number(id)}</span></h2><${ActorState} state=${actor.state} />
      <div class="tools"><${Copy} text=${id} label="Copy ID" /></div>
    </div>
    <${Wrong} error=${error} /><${Facts} actor=${actor} /><${Why} actor=${actor} />
    <div class="columns even"><div><${Calls} id=${id} /></div><div><${Logs} id=${id} /></div></div>`;
}

const View = ({ args }) => (args.id ? html`<${One} key=${args.id} id=${args.id} />` : html`<${All} state=${args.query.get('state') ?? ''} />`);

export const actors = { id: 'actors', key: 'a', title: 'Actors', View };
