// What moves between whom: a square for each pair of peers, and the pairs with the most.

import { html, useMemo, useSignal } from './ui.js';
import { peerName } from './data.js';
import { bytes, duration, plural } from './format.js';
import { Peer } from './parts.js';

const most = 10; // pairs in the list

/**
 * flowsOf gives what came from each peer to each other, the most first: [{ from, to, bytes, link }]. Both ends count it,
 * each since it started: the one that counts more has been there longer.
 */
export function flowsOf(rows) {
  const all = new Map();
  const add = (from, to, n, link) => {
    const key = `${from} ${to}`;
    const old = all.get(key);
    if (n > (old?.bytes ?? 0)) all.set(key, { from, to, bytes: n, link });
  };
  for (const { peer_id: id, links } of rows) {
    for (const link of links ?? []) {
      add(link.peer_id, id, link.bytes_fetched, link);
      add(id, link.peer_id, link.bytes_served, link);
    }
  }
  return [...all.values()].sort((a, b) => b.bytes - a.bytes);
}

function Matrix({ ids, flows, over }) {
  const size = Math.max(9, Math.min(64, Math.floor(560 / ids.length))); // of a square
  const named = size >= 40, said = size >= 60; // there is room for names above, and for sizes inside
  const left = 110, above = named ? 22 : 4;
  const place = new Map(ids.map((id, i) => [id, i]));
  const top = flows[0]?.bytes ?? 1;
  const cut = (id, room) => (peerName(id).length > room ? `${peerName(id).slice(0, room - 1)}…` : peerName(id));
  const box = { width: left + ids.length * size + 2, height: above + ids.length * size + 2 };
  return html`<svg class="matrix" viewBox=${`0 0 ${box.width} ${box.height}`} width=${box.width} role="img"
      aria-label="Data between peers: a row sends, a column receives. The table beside it lists the largest transfers." onPointerLeave=${() => { over.value = null; }}>
    ${ids.map((id, i) => html`<g key=${id}>
      ${(size >= 11 || i % 3 === 0) && html`<text x=${left - 6} y=${above + (i + 0.5) * size}
        text-anchor="end" dominant-baseline="central">${cut(id, 17)}</text>`}
      ${named && html`<text x=${left + (i + 0.5) * size} y=${above - 8} text-anchor="middle">${cut(id, Math.floor(size / 6.5))}</text>`}
      <rect class="row" x=${left} y=${above + i * size} width=${ids.length * size - 1} height=${size - 1} />
      <rect class="self" x=${left + i * size} y=${above + i * size} width=${size - 1} height=${size - 1} />
    </g>`)}
    ${flows.map((f) => {
      const x = left + place.get(f.to) * size, y = above + place.get(f.from) * size;
      return html`<g key=${f.from + f.to} onPointerEnter=${() => { over.value = f; }}>
        <rect class="flow" x=${x} y=${y} width=${size - 1} height=${size - 1} fill-opacity=${0.1 + (said ? 0.4 : 0.9) * Math.sqrt(f.bytes / top)} />
        ${said && html`<text class="on" x=${x + size / 2} y=${y + size / 2}
          text-anchor="middle" dominant-baseline="central">${bytes(f.bytes)}</text>`}
      </g>`;
    })}
  </svg>`;
}

/** Flows shows what moved between peers since they started. */
export function Flows({ rows }) {
  const over = useSignal(null);
  const flows = useMemo(() => flowsOf(rows), [rows]);
  const ids = useMemo(() => {
    const some = new Set(flows.flatMap((f) => [f.from, f.to]));
    return rows.map((n) => n.peer_id).filter((id) => some.has(id) || rows.length <= 12)
      .sort((a, b) => peerName(a).localeCompare(peerName(b), 'en', { numeric: true }));
  }, [rows, flows]);
  const known = flows.filter((f) => ids.includes(f.from) && ids.includes(f.to));
  if (!flows.length) {
    return html`<section class="part">
      <div class="head"><h2>Transfers between peers</h2></div><p class="sheet quiet">No transfers yet.</p>
    </section>`;
  }
  const f = over.value;
  const others = flows.slice(most).reduce((n, one) => n + one.bytes, 0);
  return html`<section class="part">
    <div class="head"><h2>Transfers between peers</h2><span class="soft">since they started</span></div>
    <div class="sheet flows">
      <div>
        <${Matrix} ids=${ids} flows=${known} over=${over} />
        <p class="soft said">${f ? `${peerName(f.from)} → ${peerName(f.to)}: ${bytes(f.bytes)}` : 'A row sends, a column receives.'}</p>
      </div>
      <div class="scroll"><table>
        <thead><tr><th>From</th><th>To</th><th class="num">Data</th><th class="num">Round trip</th>
          <th><span class="hidden">Route</span></th></tr></thead>
        <tbody>${flows.slice(0, most).map((one) => html`<tr key=${one.from + one.to}>
          <td><${Peer} id=${one.from} /></td><td><${Peer} id=${one.to} /></td><td class="num">${bytes(one.bytes)}</td>
          <td class="num">${one.link.rtt_ns ? duration(one.link.rtt_ns) : '–'}</td><td class="soft">${one.link.relayed ? 'relayed' : ''}</td></tr>`)}</tbody>
      </table>
      ${flows.length > most && html`<p class="quiet">${most} of ${plural(flows.length, 'pair')}. The others transferred ${bytes(others)}.</p>`}
      </div>
    </div>
  </section>`;
}
