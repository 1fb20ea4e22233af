// One peer: its machine, its workers, its links, and an hour of its figures.

import { html } from './ui.js';
import { peerName, recorded, useAnswer } from './data.js';
import { Charts } from './charts.js';
import { bytes, count, digits, duration, plural, shape } from './format.js';
import { Ago, Copy, Func, Level, Peer, Task, Wrong, percent } from './parts.js';
import { PeerState, faultText } from './peers.js';
import { to } from './route.js';

const Meter = ({ title, of, text, full }) => html`<div class="meter ${full && of > 0.95 ? 'full' : ''}">
  <span>${title}</span><b>${percent(of)}</b><${Level} of=${of} /><small>${text}</small></div>`;

function Machine({ n }) {
  const { use: u, object_store: store } = n;
  return html`<div class="meters">
    ${u && html`<${Meter} title="CPU" of=${u.cpu} text=${`of the machine's ${plural(u.cpus, 'CPU')}; raygo itself uses ${digits(u.raygo_cpu)}`} />
      <${Meter} title="Memory" full of=${u.memory_used / u.memory_total}
        text=${`${bytes(u.memory_used)} of ${bytes(u.memory_total)}; raygo itself uses ${bytes(u.raygo_memory)}`} />
      ${u.disk_total > 0 && html`<${Meter} title="Disk" full of=${u.disk_used / u.disk_total}
        text=${`${bytes(u.disk_total - u.disk_used)} left`} />`}`}
    ${store.limit > 0 && html`<${Meter} title="Objects" full=${store.waiting_puts > 0} of=${store.used / store.limit}
      text=${`${bytes(store.used)} of ${bytes(store.limit)}${store.spilled ? `; ${bytes(store.spilled)} on disk` : ''}`} />`}
    ${u?.gpus?.map((g) => html`<${Meter} key=${g.id} title=${`GPU ${g.id}`} of=${g.busy}
      text=${`${g.name}; ${bytes(g.memory_used)} of ${bytes(g.memory_total)}`} />`)}
  </div>`;
}

function Facts({ n }) {
  const facts = [
    ['Started', n.alive && html`<${Ago} time=${n.start_time} />`],
    ['Tasks', n.alive && `${count(n.running_tasks)} running, ${count(n.pending_tasks)} waiting`],
    ['Free', n.alive && `${shape(n.resources_free) || 'nothing'}, of ${shape(n.resources_total)}`],
    ['Machine', [n.hostname, n.platform, n.pid && `process ${n.pid}`].filter(Boolean).join(', ')],
    ['Labels', Object.entries(n.labels ?? {}).map(([name, value]) => `${name}=${value}`).join(', ')],
    ['raygo', n.version && `${n.version}; isolation: ${n.isolation_tier}`],
    ['Reached', [n.reachability, ...n.addrs ?? []].filter(Boolean).join(' · ')],
  ];
  return html`<dl class="facts">${facts.map(([name, value]) => value && html`<div key=${name}><dt>${name}</dt><dd>${value}</dd></div>`)}</dl>`;
}

const doing = { STARTING: 'starting', IDLE: 'idle', BUSY: 'running', BLOCKED: 'waiting for other tasks', STOPPING: 'stopping' };

function Workers({ id }) {
  const answer = useAnswer(`api/workers?filter=peer_id=${encodeURIComponent(id)}`, 2000).value;
  const rows = answer.value?.rows.filter((w) => w.peer_id === id) ?? [];
  return html`<section class="part">
    <div class="head"><h2>${plural(rows.length, 'worker')}</h2></div><${Wrong} error=${answer.error} />
    ${rows.length > 0 && html`<div class="sheet scroll" tabindex="0"><table>
      <thead><tr><th>Process</th><th>State</th><th>Function</th><th>Task</th><th class="num">Calls</th>
        <th class="num">CPU</th><th class="num">Memory</th><th>GPUs</th><th>Since</th></tr></thead>
      <tbody>${rows.map((w) => html`<tr key=${w.worker_id}>
        <td>${w.pid}</td><td title=${w.state}>${doing[w.state] ?? w.state}</td>
        <td>${w.func_name ? html`<${Func} name=${w.func_name} />` : w.actor_class}</td><td>${w.task_id && html`<${Task} id=${w.task_id} pick />`}</td>
        <td class="num">${count(w.calls)}</td><td class="num">${w.use && percent(w.use.cpus)}</td>
        <td class="num">${bytes(w.use?.memory ?? w.rss)}</td><td>${w.gpu_ids?.join(', ')}</td>
        <td><${Ago} time=${w.start_time} /></td>
      </tr>`)}</tbody></table></div>`}
  </section>`;
}

function Links({ links }) {
  const rows = [...links].sort((a, b) => b.bytes_fetched + b.bytes_served - a.bytes_fetched - a.bytes_served);
  return html`<section class="part">
    <div class="head"><h2>${plural(rows.length, 'link')}</h2><span class="soft">data since the peer started</span></div>
    <div class="sheet scroll"><table>
      <thead><tr><th>To</th><th>Route</th><th class="num">Round trip</th><th class="num">Received</th><th class="num">Sent</th>
        <th class="num">Throughput</th><th>Address</th></tr></thead>
      <tbody>${rows.map((l) => html`<tr key=${l.peer_id}>
        <td><${Peer} id=${l.peer_id} /></td><td class=${l.relayed ? 'warn' : ''}>${l.relayed ? 'relayed' : 'direct'}${l.via && html` through <${Peer} id=${l.via} />`}</td>
        <td class="num">${l.rtt_ns ? duration(l.rtt_ns) : '–'}</td><td class="num">${bytes(l.bytes_fetched)}</td>
        <td class="num">${bytes(l.bytes_served)}</td>
        <td class="num">${l.bytes_per_second ? `${bytes(l.bytes_per_second)}/s` : '–'}</td><td><code>${l.addr}</code></td>
      </tr>`)}</tbody></table></div>
  </section>`;
}

/** OnePeer shows a peer; n is its row, if it is known. */
export function OnePeer({ id, n }) {
  if (!n) {
    return html`<div class="title"><h1>${peerName(id)}</h1></div>
      <p class="note">No peer has this ID. <a href=${to('peers')}>See all peers</a></p>`;
  }
  return html`
    <div class="title"><h1>${peerName(id)}</h1><${PeerState} n=${n} /><code class="soft">${id}</code><${Copy} text=${id} /></div>
    ${n.unhealthy?.map(faultText).map((text) => html`<p class="note warn" key=${text}>This peer ${text}</p>`)}
    ${n.reachability_advice?.map((text) => html`<p class="note warn" key=${text}>${text}</p>`)}
    ${n.alive && html`<${Machine} n=${n} />`}
    <${Facts} n=${n} />
    ${n.alive && !recorded && html`<${Workers} id=${id} />`}
    ${n.links?.length > 0 && html`<${Links} links=${n.links} />`}
    <${Charts} ids=${[id]} peer=${id} />`;
}
