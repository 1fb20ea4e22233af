// Opens the timeline in Perfetto, which runs in the browser: the trace is handed to its window and goes nowhere else.

import { html, useSignal } from './ui.js';
import { recorded } from './data.js';

const site = 'https://ui.perfetto.dev';
const patience = 30_000; // milliseconds until its window says that it is there

/** Perfetto is a button that opens the timeline there, and one that downloads it, for those without a way out. */
export function Perfetto({ job }) {
  const state = useSignal({ busy: false, error: '' });
  if (recorded) return null;
  const path = `api/timeline${job ? `?job=${encodeURIComponent(job)}` : ''}`;
  const name = `raygo-${job || 'timeline'}.json`;
  const open = async () => {
    // The window opens before anything is waited for: browsers block it otherwise.
    const there = window.open(site);
    if (!there) {
      state.value = { busy: false, error: 'The browser blocked the Perfetto window. Allow pop-ups, or download the timeline and open it there.' };
      return;
    }
    state.value = { busy: true, error: '' };
    try {
      await hand(there, load(path), name);
      state.value = { busy: false, error: '' };
    } catch (err) {
      state.value = { busy: false, error: err.message };
    }
  };
  return html`<div class="perfetto">
    <button type="button" onClick=${open} disabled=${state.value.busy} title="The trace goes from this page to the new window, and nowhere else">
      ${state.value.busy ? 'Opening…' : 'Open in Perfetto'}</button>
    <a class="button" href=${path} download=${name} title="The timeline as a Chrome trace" aria-label="Download the timeline">↓</a>
    ${state.value.error && html`<p class="note bad" role="alert">${state.value.error}</p>`}
  </div>`;
}

async function load(path) {
  const answer = await fetch(path);
  if (!answer.ok) throw new Error((await answer.json().catch(() => null))?.error ?? `${path} returned ${answer.status}`);
  return answer.arrayBuffer();
}

// hand gives the trace to Perfetto's window, which says nothing until it has loaded: it is greeted until it answers.
async function hand(there, trace, name) {
  const [buffer] = await Promise.all([trace, new Promise((resolve, reject) => {
    const began = Date.now();
    const heard = (event) => {
      if (event.origin === site && event.data === 'PONG') end(resolve);
    };
    const greet = setInterval(() => {
      if (there.closed) end(reject, 'The Perfetto window was closed before the timeline loaded.');
      else if (Date.now() - began > patience) end(reject, 'Perfetto is not responding. If you cannot reach ui.perfetto.dev, download the timeline.');
      else there.postMessage('PING', site);
    }, 100);
    const end = (done, why) => {
      clearInterval(greet);
      removeEventListener('message', heard);
      done(why && new Error(why));
    };
    addEventListener('message', heard);
  })]);
  there.postMessage({ perfetto: { buffer, title: name, fileName: name } }, site, [buffer]);
}
