// Ending a task or a job: asked twice, done once.

import { html, useRef, useSignal } from './ui.js';
import { get, self } from './data.js';
import { plural } from './format.js';

/** outcome says what a cancel did. */
function outcome(r) {
  const said = [
    r.stopped && `${plural(r.stopped, 'task')} stopped`,
    r.never_started && `${plural(r.never_started, 'task')} will not start`,
    r.already_done && `${plural(r.already_done, 'task')} had already ended`,
    r.unreachable && `${plural(r.unreachable, 'task')} could not be reached; they stop when their peers answer`,
  ].filter(Boolean);
  return said.join(', ') || 'Nothing to cancel';
}

/** Cancel is a button that ends what id names, after a question. Its answer stays open when that is over. */
export function Cancel({ id, what, over, children }) {
  const dialog = useRef();
  const done = useSignal('');
  const busy = useSignal(false);
  if (!self.value?.can_cancel) return null;
  const cancel = async (event) => {
    event.preventDefault();
    busy.value = true;
    const force = new FormData(event.target).has('force') ? '?force=true' : '';
    try {
      done.value = outcome(await get(`api/cancel/${id}${force}`, { method: 'POST', headers: { 'X-Raygo': 'cancel' } }));
    } catch (err) {
      done.value = err.message;
    }
    busy.value = false;
  };
  return html`
    ${!over && html`<button type="button" class="danger" onClick=${() => { done.value = ''; dialog.current.showModal(); }}>Cancel</button>`}
    <dialog ref=${dialog} aria-label=${`Cancel ${what}`}>
      ${done.value ? html`<p role="status">${done.value}.</p><form method="dialog"><button>Close</button></form>` : html`
        <h2>Cancel ${what}?</h2>
        <p class="after">${children}</p>
        <form onSubmit=${cancel}>
          <label class="force"><input type="checkbox" name="force" /> Force: kill the worker processes</label>
          <button type="button" onClick=${() => dialog.current.close()}>Keep running</button>
          <button class="danger" disabled=${busy.value}>Cancel it</button>
        </form>`}
    </dialog>`;
}
