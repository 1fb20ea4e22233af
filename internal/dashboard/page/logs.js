// What a task or a job writes, as it comes.

import { html, useEffect, useLayoutEffect, useRef, useSignal } from './ui.js';
import { expired, recorded } from './data.js';
import { count, plural } from './format.js';

/** most lines are kept; the command has them all. */
const most = 5000;

// Colours and cursor movements of terminals.
const escapes = /\x1b\[[0-9;?]*[ -/]*[@-~]|\x1b\][^\x07\x1b]*(?:\x07|\x1b\\)|\x1b[@-_]/g

/** follow calls back with lines until the returned function is called. */
function follow(id, lines, state) {
  if (recorded) {
    const { lines: all, missing } = recorded[`api/logs/${id}`];
    lines(all ?? []);
    state({ over: true, missing });
    return () => {};
  }
  let source, again;
  const open = () => {
    source = new EventSource(`api/logs/${id}`);
    let fresh = true;
    const begin = () => { // it begins from the start, after a break too
      if (!fresh) return;
      fresh = false;
      lines(null);
      state({ over: false });
    };
    const retry = () => {
      source.close();
      clearTimeout(again);
      if (!expired.peek()) again = setTimeout(open, 3000);
    };
    source.onerror = retry;
    source.addEventListener('lines', (event) => {
      begin();
      lines(JSON.parse(event.data));
    });
    source.addEventListener('end', (event) => {
      begin();
      const missing = JSON.parse(event.data).missing ?? [];
      source.close();
      state({ over: true, missing });
    });
    source.addEventListener('problem', (event) => {
      retry();
      state({ over: true, error: JSON.parse(event.data).error });
    });
    source.onopen = () => { again = setTimeout(() => source.readyState === EventSource.OPEN && begin(), 2000); };
  };
  open();
  return () => {
    source.close();
    clearTimeout(again);
  };
}

/** seen is what a terminal would leave of a line: a progress bar writes over itself after each carriage return. */
const seen = (line) => line.replace(escapes, '').split('\r').findLast(Boolean) ?? '';

/** Logs shows the lines, the newest in sight unless the reader scrolled up. */
export const Logs = ({ id }) => ((recorded && !recorded[`api/logs/${id}`]) ? null : html`<${Lines} id=${id} />`);

function Lines({ id }) {
  const text = useSignal({ lines: [], total: 0 });
  const state = useSignal({ over: false });
  const box = useRef();
  const below = useRef(true);
  useEffect(() => {
    const add = (lines) => {
      if (lines === null) text.value = { lines: [], total: 0 };
      else {
        const all = [...text.peek().lines, ...lines.map(seen)];
        text.value = { lines: all.slice(-most), total: text.peek().total + lines.length };
      }
    };
    add(null);
    state.value = { over: false };
    return follow(id, add, (s) => { state.value = s; });
  }, [id]);
  const { lines, total } = text.value;
  useLayoutEffect(() => { if (below.current && box.current) box.current.scrollTop = box.current.scrollHeight; }, [total]);
  const scrolled = ({ target }) => { below.current = target.scrollHeight - target.scrollTop - target.clientHeight < 30; };
  const { over, missing, error } = state.value;
  return html`<section class="part">
    <div class="head"><h2>Output</h2>
      ${total > lines.length ? html`<span class="warn">the last ${count(lines.length)} of ${plural(total, 'line')}; <code>raygo logs ${id.slice(0, 20)}…</code> shows all</span>`
        : total > 0 && html`<span class="soft">${plural(total, 'line')}${over ? '' : ', following'}</span>`}</div>
    ${error && html`<p class="note warn">${error}</p>`}
    ${missing?.length > 0 && html`<p class="note warn">${plural(missing.length, 'peer')} did not respond, so some lines are missing.</p>`}
    ${total > 0 ? html`<pre class="sheet logs" ref=${box} onScroll=${scrolled} tabindex="0" aria-label="Output">${lines.join('\n')}</pre>`
      : html`<p class="sheet quiet">${over ? 'No output.' : 'No output yet.'}</p>`}
  </section>`;
}
