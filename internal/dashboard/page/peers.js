// Peers: what is wrong with them first, then what their machines and raygo use, and what moves between them.

import { html, memo, useMemo, useSignal } from './ui.js';
import { jobName, live, peerName, recorded, useAnswer } from './data.js';
import { bytes, count, digits, duration, plural } from './format.js';
import { Flows } from './flows.js';
import { OnePeer } from './peer.js';
import { Answered, Level, Peer, Wrong, percent } from './parts.js';

/** order is how urgent each state is. Peers that left on purpose are last. */
const order = ['UNREACHABLE', 'DEAD', 'SUSPECTED', 'UNHEALTHY', 'DRAINING', 'ALIVE', 'LEFT', 'EXPELLED'];
const condition = (n) => (n.state === 'ALIVE' && n.unhealthy ? 'UNHEALTHY' : n.state);
const rank = (n) => (order.indexOf(condition(n)) + order.length + 1) % (order.length + 1);

const says = {
  UNREACHABLE: 'unreachable', DEAD: 'dead', SUSPECTED: 'slow to respond', DRAINING: 'draining',
  UNHEALTHY: 'unhealthy', ALIVE: 'alive', LEFT: 'left', EXPELLED: 'revoked',
};

/** faultText says why a peer is unhealthy. */
export const faultText = (f) => `is unhealthy for ${jobName(f.job_id)}: ${[f.what, f.reason].filter(Boolean).join(': ')}`;

/** PeerState says how a peer is, in words. */
export const PeerState = ({ n }) => html`<span class="health" data-state=${condition(n)} title=${condition(n)}>${says[condition(n)] ?? n.state}</span>`;

const middle = (values) => [...values].sort((a, b) => a - b)[values.length >> 1];
const part = (use, total) => (total > 0 ? use / total : undefined);

// What of a peer's machine is in use, as shares.
const use = {
  cpu: (n) => n.use?.cpu,
  memory: (n) => part(n.use?.memory_used, n.use?.memory_total),
  gpu: (n) => (n.use?.gpus?.length ? n.use.gpus.reduce((all, g) => all + g.busy, 0) / n.use.gpus.length : undefined),
  store: (n) => part(n.object_store?.used, n.object_store?.limit),
  disk: (n) => part(n.use?.disk_used, n.use?.disk_total),
};
const rtt = (n) => middle((n.links ?? []).map((l) => l.rtt_ns).filter(Boolean));

const columns = [
  { id: 'name', title: 'Peer', by: rank, up: true, say: 'Peers with problems first' },
  { id: 'running', title: 'Running', by: (n) => n.running_tasks, num: true },
  { id: 'waiting', title: 'Waiting', by: (n) => n.pending_tasks, num: true },
  { id: 'cpu', title: 'CPU', by: use.cpu, say: 'The whole machine, with all its processes' },
  { id: 'memory', title: 'Memory', by: use.memory, say: 'The whole machine, with all its processes' },
  { id: 'gpu', title: 'GPU', by: use.gpu },
  { id: 'store', title: 'Objects', by: use.store, say: 'How full the object store is' },
  { id: 'disk', title: 'Disk', by: use.disk, say: 'The disk that objects spill to' },
  { id: 'links', title: 'Links', by: (n) => n.links?.length, num: true, say: 'To other peers, and how many of them go through a relay' },
  { id: 'rtt', title: 'Round trip', by: rtt, num: true, say: 'Median over its links' },
  { id: 'own', title: 'raygo itself', by: (n) => n.use?.raygo_cpu, num: true, say: 'CPUs and memory of the peer\'s own process' },
];

// Use is a cell for a share. It is no trouble if all CPUs are busy; it is if memory or a disk is full.
const Use = ({ of, title, full }) => (of === undefined ? html`<td class="soft">–</td>`
  : html`<td class="use ${full && of > 0.95 ? 'full' : ''}" title=${title}><span>${percent(of)}</span><${Level} of=${of} /></td>`);

const Name = ({ n }) => html`<span class="health" data-state=${condition(n)} title=${condition(n)}>
  <${Peer} id=${n.peer_id} />${condition(n) !== 'ALIVE' && ` (${says[condition(n)] ?? n.state})`}</span>`;

const Row = memo(({ n, gpus }) => {
  const { use: u, object_store: store, links = [] } = n;
  const relayed = links.filter((l) => l.relayed).length;
  if (!n.alive) {
    return html`<tr><td><${Name} n=${n} /></td>
      <td colspan=${columns.length - (gpus ? 1 : 2)} class="soft">its tasks are retried on other peers</td></tr>`;
  }
  return html`<tr>
    <td><${Name} n=${n} /></td>
    <td class="num">${count(n.running_tasks)}</td>
    <td class="num ${n.pending_tasks ? '' : 'soft'}">${count(n.pending_tasks)}</td>
    <${Use} of=${use.cpu(n)} title=${u && `${digits(u.cpu * u.cpus)} of ${plural(u.cpus, 'CPU')}`} />
    <${Use} full of=${use.memory(n)} title=${u && `${bytes(u.memory_used)} of ${bytes(u.memory_total)}`} />
    ${gpus && html`<${Use} of=${use.gpu(n)} title=${u?.gpus?.map((g) => `${g.name}: ${percent(g.busy)}, ${bytes(g.memory_used)} of ${bytes(g.memory_total)}`).join('\n')} />`}
    <${Use} full=${store.waiting_puts > 0} of=${use.store(n)}
      title=${`${bytes(store.used)} of ${bytes(store.limit)}${store.spilled ? `, and ${bytes(store.spilled)} on disk` : ''}`} />
    <${Use} full of=${use.disk(n)} title=${u && `${bytes(u.disk_used)} of ${bytes(u.disk_total)}`} />
    <td class="num">${links.length}${relayed ? html` <span class="soft">${relayed} relayed</span>` : ''}</td>
    <td class="num">${rtt(n) ? duration(rtt(n)) : '–'}</td>
    <td class="num">${u ? html`${digits(u.raygo_cpu)} <span class="soft">CPU</span> ${bytes(u.raygo_memory)}` : '–'}</td>
  </tr>`;
});

function Table({ rows }) {
  const by = useSignal({ id: 'name', down: false });
  const gpus = rows.some((n) => n.use?.gpus?.length);
  const shown = columns.filter((c) => c.id !== 'gpu' || gpus);
  const sorted = useMemo(() => {
    const value = columns.find((c) => c.id === by.value.id).by;
    const name = (n) => peerName(n.peer_id);
    const first = (a, b) => (a === b ? 0 : (a ?? -1) < (b ?? -1) ? -1 : 1) * (by.value.down ? -1 : 1);
    return [...rows].sort((a, b) => first(value(a), value(b)) || name(a).localeCompare(name(b), 'en', { numeric: true }));
  }, [rows, by.value]);
  const turn = (c) => { by.value = by.value.id === c.id ? { id: c.id, down: !by.value.down } : { id: c.id, down: !c.up }; };
  return html`<div class="sheet scroll"><table class="peers">
    <thead><tr>${shown.map((c) => html`<th key=${c.id} class=${c.num ? 'num' : ''} title=${c.say}
      aria-sort=${by.value.id === c.id ? (by.value.down ? 'descending' : 'ascending') : null}>
      <button type="button" onClick=${() => turn(c)}>${c.title}</button></th>`)}</tr></thead>
    <tbody>${sorted.map((n) => html`<${Row} key=${n.peer_id} n=${n} gpus=${gpus} />`)}</tbody>
  </table></div>`;
}

// States counts peers by how they are, the urgent ones first.
function States({ rows }) {
  const counts = order.map((state) => rows.filter((n) => condition(n) === state)).filter((some) => some.length);
  if (counts.length === 1 && condition(rows[0]) === 'ALIVE') return null;
  return html`<p class="states">${counts.map((some) => html`
    <span key=${condition(some[0])}><b>${count(some.length)}</b> <${PeerState} n=${some[0]} /></span>`)}</p>`;
}

function View({ args }) {
  const answer = useAnswer('api/nodes', 3000).value;
  const rows = answer.value?.rows ?? live.status.value?.nodes.rows;
  if (!rows) return html`<${Wrong} error=${answer.error} />${!answer.error && html`<p class="soft">Loading…</p>`}`;
  if (args.id) return html`<${OnePeer} id=${args.id} n=${rows.find((n) => n.peer_id === args.id)} />`;
  return html`<${Wrong} error=${recorded ? '' : answer.error} /><${Answered} peers=${answer.value?.peers} />
    <section class="part"><div class="head"><h2>${plural(rows.length, 'peer')}</h2><${States} rows=${rows} /><span class="soft">CPU, memory and disk include all processes</span></div><${Table} rows=${rows} /></section>
    ${rows.length > 1 && html`<${Flows} rows=${rows} />`}`;
}

/** peers shows all of them, or one: #/peers/ID. */
export const peers = { id: 'peers', title: 'Peers', key: 'p', View };
