// Placement groups: a table of them, and the page of one with its bundles.

import { html, memo } from './ui.js';
import { ActorTable, path as actorsPath } from './actors.js';
import { jobName, named, useAnswer } from './data.js';
import { count, plural, shape } from './format.js';
import { Ago, Answered, Copy, Empty, Fact, Forgotten, Peer, Took, Wrong, number, words } from './parts.js';
import { job, to } from './route.js';

const mostGroups = 500; // rows of the table
const mostBundles = 500; // on a group's page

// Each state of a group: how it is drawn, and what people call it.
const states = {
  CREATED: ['running', 'ready'],
  PENDING: ['waiting', 'pending'],
  RESCHEDULING: ['waiting', 'rescheduling'],
  REMOVED: ['stopped', 'removed'],
};

const GroupState = ({ state }) => html`<span class="state ${states[state]?.[0] ?? ''}" title=${state}>${states[state]?.[1] ?? state}</span>`;

const titleOf = (group) => group.name || `Group ${number(group.placement_group_id)}`;

/** shapes counts equal bundles: 2 × (1 CPU), 1 × (1 GPU). */
function shapes(bundles) {
  const counts = new Map();
  for (const text of bundles.map((bundle) => shape(bundle.resources))) counts.set(text, (counts.get(text) ?? 0) + 1);
  return [...counts].map(([text, n]) => `${count(n)} × (${text})`).join(', ');
}

const Row = memo(({ group }) => html`<tr>
  <td><a class="pick" href=${to('groups', group.placement_group_id)} title=${group.placement_group_id}>${titleOf(group)}</a>
    ${group.is_detached && html` <span class="soft">detached</span>`}</td>
  <td><${GroupState} state=${group.state} /></td>
  <td title=${group.strategy}>${words(group.strategy)}</td>
  <td class="wide"><span class="cut" title=${shapes(group.bundles)}>${shapes(group.bundles)}</span></td>
  <td class="num">${count(new Set(group.bundles.map((bundle) => bundle.peer_id).filter(Boolean)).size)}</td>
  <td><${Ago} time=${group.creation_time} /></td>
  <td class="wide"><span class="cut soft" title=${named(group.reason ?? '')}>${named(group.reason ?? '')}</span></td>
</tr>`);

function All() {
  const query = new URLSearchParams({ limit: mostGroups, ...job.value && { job: job.value } });
  const { value: list, error } = useAnswer(`api/placement_groups?${query}`, 2000).value;
  if (!list) return error ? html`<${Wrong} error=${error} />` : html`<p class="soft">Loading…</p>`;
  return html`<${Wrong} error=${error} /><${Answered} peers=${list.peers} /><${Forgotten} list=${list} />
    ${list.total === 0 ? html`<${Empty} title="No placement groups"><p>Placement groups appear here when a program reserves resources with one.</p><//>`
      : html`<section class="part">
        <div class="head"><h2>${plural(list.total, 'placement group')}</h2>
          ${list.truncated && html`<span class="warn">showing ${count(list.rows.length)}; <code>raygo list placement-groups --limit ${list.total}</code> shows all</span>`}</div>
        <div class="sheet scroll"><table>
          <thead><tr><th>Group</th><th>State</th><th>Strategy</th><th>Bundles</th><th class="num">Peers</th><th>Created</th><th>Reason</th></tr></thead>
          <tbody>${list.rows.map((group) => html`<${Row} key=${group.placement_group_id} group=${group} />`)}</tbody>
        </table></div>
      </section>`}`;
}

function Bundles({ bundles }) {
  const selects = bundles.some((bundle) => bundle.label_selector);
  return html`<section class="part">
    <div class="head"><h2>${plural(bundles.length, 'bundle')}</h2>${bundles.length > mostBundles && html`<span class="soft">the first ${count(mostBundles)}</span>`}</div>
    <div class="sheet scroll"><table>
      <thead><tr><th>Bundle</th><th>Resources</th>${selects && html`<th>Labels</th>`}<th>Peer</th></tr></thead>
      <tbody>${bundles.slice(0, mostBundles).map((bundle, index) => html`<tr key=${index}>
        <td>${index}</td><td>${shape(bundle.resources)}</td>${selects && html`<td>${bundle.label_selector}</td>`}
        <td>${bundle.peer_id ? html`<${Peer} id=${bundle.peer_id} />` : html`<span class="soft">not reserved</span>`}</td></tr>`)}</tbody>
    </table></div>
  </section>`;
}

function One({ id }) {
  const filter = `placement_group_id=${id}`;
  const { value: list, error } = useAnswer(`api/placement_groups?${new URLSearchParams({ filter })}`, 2000).value;
  const members = useAnswer(actorsPath([filter]), 2000).value.value;
  const group = list?.rows[0];
  if (!list && !error) return html`<p class="soft">Loading…</p>`;
  if (!group) return html`<${Wrong} error=${error || `There is no placement group ${id}.`} /><${Answered} peers=${list?.peers} /><p><a href=${to('groups')}>All placement groups</a></p>`;
  return html`
    <div class="title">
      <h2>${titleOf(group)}</h2><${GroupState} state=${group.state} />
      <div class="tools"><${Copy} text=${id} label="Copy ID" /></div>
    </div>
    <${Wrong} error=${error} />
    <dl class="facts">
      <${Fact} title="Strategy">${words(group.strategy)}<//>
      <${Fact} title="Created"><${Ago} time=${group.creation_time} /><//>
      ${group.creation_latency_ms > 0 && html`<${Fact} title="Ready after"><${Took} ns=${group.creation_latency_ms * 1e6} /><//>`}
      <${Fact} title="Repairs">${count(group.num_repairs)}<//>
      ${group.is_detached && html`<${Fact} title="Lifetime">detached<//>`}
      <${Fact} title="Job"><a href=${to('overview', '', { job: group.job_id })} title=${group.job_id}>${jobName(group.job_id).replace(/^job /, '')}</a><//>
      <${Fact} title="Tasks"><a href=${to('tasks', '', { filter })}>in this group</a><//>
    </dl>
    ${group.reason && html`<section class="part">
      <div class="head"><h2>${group.state === 'REMOVED' ? 'Why it was removed' : 'Why it is waiting'}</h2></div>
      <div class="sheet"><p class="say strong">${named(group.reason)}</p></div>
    </section>`}
    <${Bundles} bundles=${group.bundles} />
    ${members?.total > 0 && html`<${ActorTable} list=${members} />`}`;
}

const View = ({ args }) => (args.id ? html`<${One} key=${args.id} id=${args.id} />` : html`<${All} />`);

export const groups = { id: 'groups', key: 'g', title: 'Groups', View };
