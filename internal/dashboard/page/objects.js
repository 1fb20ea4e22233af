// Objects: what holds memory, and where.

import { html, useMemo } from './ui.js';
import { live, useAnswer } from './data.js';
import { bytes, count, plural } from './format.js';
import { Answered, Empty, Func, Holders, Level, Maker, Peer, Wrong, percent, put } from './parts.js';
import { job, to } from './route.js';

const states = {
  PENDING: 'pending', INLINE: 'inline', IN_MEMORY: 'in memory', SPILLED: 'on disk', FAILED: 'failed',
};

const jobName = (id) => {
  const j = live.jobs.value?.rows.find((row) => row.job_id === id);
  return j ? j.name || j.program : id;
};

const JobLink = ({ id }) => html`<a href=${to('objects', '', { job: id })} title=${id}>${jobName(id)}</a>`;

// Full says which peers have no room for values that wait, and which job fills them.
function Full({ rows }) {
  const full = rows.filter((n) => n.object_store?.waiting_puts > 0);
  return full.map((n) => {
    const { waiting_puts: puts, most_job: most, most_bytes: size } = n.object_store;
    return html`<p class="note bad" key=${n.peer_id}><${Peer} id=${n.peer_id} /> has a full object store: ${plural(puts, 'value is', 'values are')} waiting for memory.
      ${most && html` <${JobLink} id=${most} /> has pinned the most, ${bytes(size)}.`}</p>`;
  });
}

function Stores({ rows }) {
  const stores = rows.filter((n) => n.object_store?.limit > 0);
  const all = (name) => stores.reduce((sum, n) => sum + n.object_store[name], 0);
  const disk = all('spilled');
  const sorted = [...stores].sort((a, b) => b.object_store.used / b.object_store.limit - a.object_store.used / a.object_store.limit);
  const seen = 12;
  return html`<section class="part">
    <div class="head"><h2>Object stores</h2>
      <span class="soft">${bytes(all('used'))} of ${bytes(all('limit'))}${disk ? `, and ${bytes(disk)} on disk` : ''}</span></div>
    <div class="sheet scroll"><table>
      <thead><tr><th>Peer</th><th>In use</th><th class="num">Size</th>
        <th class="num" title="Needed by unfinished tasks, or read by processes now">Pinned</th>
        <th class="num">On disk</th><th class="num">Objects</th></tr></thead>
      <tbody>${sorted.slice(0, seen).map(({ peer_id: id, object_store: s }) => html`<tr key=${id}>
        <td><${Peer} id=${id} /></td>
        <td class="use wide ${s.used / s.limit > 0.95 ? 'full' : ''}"><span>${percent(s.used / s.limit)}</span><${Level} of=${s.used / s.limit} /></td>
        <td class="num">${bytes(s.used)} <span class="soft">of ${bytes(s.limit)}</span></td><td class="num">${bytes(s.pinned)}</td>
        <td class="num ${s.spilled ? '' : 'soft'}">${bytes(s.spilled)}</td><td class="num">${count(s.objects)}</td></tr>`)}</tbody>
    </table></div>
    ${sorted.length > seen && html`<p class="quiet">The ${seen} fullest of ${plural(sorted.length, 'peer')}.</p>`}
  </section>`;
}

function Holds({ answer }) {
  const groups = useMemo(() => [...answer.groups].sort((a, b) => (b.bytes ?? 0) - (a.bytes ?? 0)), [answer]);
  const top = groups[0]?.bytes || 1;
  const seen = 25;
  const others = groups.slice(seen).reduce((n, g) => n + (g.bytes ?? 0), 0);
  return html`<section class="part">
    <div class="head"><h2>Memory by function</h2><span class="soft">${plural(answer.total, 'object')}, ${bytes(answer.bytes)}</span></div>
    <div class="sheet scroll"><table>
      <thead><tr><th>Created by</th><th>Job</th><th><span class="hidden">Share</span></th><th class="num">Size</th>
        <th class="num">Objects</th><th class="num">On disk</th></tr></thead>
      <tbody>${groups.slice(0, seen).map((g) => html`<tr key=${`${g.job_id} ${g.func_name}`}>
        <td>${g.func_name && g.func_name !== put ? html`<${Func} name=${g.func_name} job=${g.job_id} />` : html`<span class="soft">Put, by the program</span>`}</td>
        <td>${g.job_id && html`<${JobLink} id=${g.job_id} />`}</td>
        <td class="wide"><${Level} of=${(g.bytes ?? 0) / top} func=${g.func_name} /></td><td class="num">${bytes(g.bytes)}</td>
        <td class="num">${count(Object.values(g.state_counts ?? {}).reduce((a, b) => a + b, 0))}</td>
        <td class="num ${g.state_counts?.SPILLED ? '' : 'soft'}">${count(g.state_counts?.SPILLED)}</td></tr>`)}</tbody>
    </table></div>
    ${groups.length > seen && html`<p class="quiet">The ${seen} largest of ${count(groups.length)}. The others hold ${bytes(others)}.</p>`}
  </section>`;
}

const largest = 50; // objects that are listed

// Held says what keeps an object.
function held({ refs, task_pins: pins, contained_in: inside, mapped }) {
  return [
    refs && `${plural(refs, 'process holds', 'processes hold')} it`, pins && `${plural(pins, 'task needs', 'tasks need')} it`,
    inside && `inside ${plural(inside, 'other object')}`, mapped && `${plural(mapped, 'process reads', 'processes read')} it`,
  ].filter(Boolean).join(', ');
}

function Largest({ answer }) {
  const rows = answer.rows.slice(0, largest);
  return html`<section class="part">
    <div class="head"><h2>Largest objects</h2><span class="soft">${count(rows.length)} of ${count(answer.total)}</span></div>
    <div class="sheet scroll"><table>
      <thead><tr><th>Object</th><th>Created by</th><th class="num">Size</th><th>Where</th><th>State</th><th>Kept because</th></tr></thead>
      <tbody>${rows.map((o) => html`<tr key=${o.object_id}>
        <td><code class="id">${o.object_id}</code></td><td><${Maker} o=${o} pick /></td>
        <td class="num">${bytes(o.size)}</td><td class="holders"><${Holders} o=${o} /></td>
        <td title=${o.state}>${states[o.state] ?? o.state}</td><td class="soft">${held(o)}</td></tr>`)}</tbody>
    </table></div>
  </section>`;
}

function View() {
  const query = job.value ? `?job=${encodeURIComponent(job.value)}` : '';
  const holds = useAnswer(`api/holds${query}`, 3000).value;
  const memory = useAnswer(`api/memory${query ? `${query}&` : '?'}limit=${largest}`, 5000).value;
  const peers = live.status.value?.nodes.rows ?? [];
  if (!holds.value) return html`<${Wrong} error=${holds.error} />${!holds.error && html`<p class="soft">Loading…</p>`}`;
  const empty = holds.value.total === 0;
  return html`
    <${Wrong} error=${holds.error || memory.error} /><${Answered} peers=${holds.value.peers} /><${Full} rows=${peers} />
    ${empty ? html`<${Empty} title="No objects"><p>Results of tasks and values of Put appear here while they are in use.</p><//>`
      : html`<${Holds} answer=${holds.value} />`}
    <${Stores} rows=${peers} />
    ${memory.value?.objects.total > 0 && html`<${Largest} answer=${memory.value.objects} />`}`;
}

/** objects shows what holds memory. */
export const objects = { id: 'objects', title: 'Objects', key: 'b', View };
