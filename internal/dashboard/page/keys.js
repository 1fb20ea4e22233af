// The keyboard: / searches, j and k go through rows, g and a letter to a view, ? tells.

import { go } from './route.js';

/** keys are what the help lists, beside the views' own letters. */
export const keys = [
  ['/', 'search'],
  ['j  k', 'next and previous row'],
  ['Enter', 'open it'],
  ['Esc', 'close, or go back'],
  ['←  →  +  -', 'move and zoom the stream'],
  ['Home  End', 'jump to its start, or to now'],
  ['?', 'this list'],
];

/** handleKeys listens for them; views have an id and a key, help opens the list. */
export function handleKeys(views, help) {
  let going = -Infinity; // when g was pressed
  addEventListener('keydown', (event) => {
    if (event.ctrlKey || event.metaKey || event.altKey || event.defaultPrevented) return;
    const typing = event.target.matches?.('input, textarea, select');
    if (event.key === 'Escape') {
      escape(event.target, typing);
      return;
    }
    if (typing || document.querySelector('dialog[open]')) return;
    const view = event.timeStamp - going < 1500 && views.find((v) => v.key === event.key);
    going = -Infinity;
    if (view) go(view.id);
    else if (event.key === 'g') going = event.timeStamp;
    else if (event.key === '/') search();
    else if (event.key === 'j') step(1);
    else if (event.key === 'k') step(-1);
    else if (event.key === '?') help();
    else return;
    event.preventDefault();
  });
}

function escape(target, typing) {
  if (document.querySelector('dialog[open]')) return; // it closes by itself
  if (typing) target.blur();
  else if (!location.hash.startsWith('#/task/')) return;
  else if (window.navigation?.canGoBack) history.back(); // only within this site
  else go('tasks');
}

function search() {
  const field = document.querySelector('main input[type=search]');
  if (field) {
    field.focus();
    field.select();
    return;
  }
  go('tasks');
  requestAnimationFrame(() => requestAnimationFrame(() => document.querySelector('main input[type=search]')?.focus()));
}

function step(by) {
  const rows = [...document.querySelectorAll('main .pick')];
  const at = rows.indexOf(document.activeElement);
  const next = rows[at < 0 ? (by > 0 ? 0 : rows.length - 1) : at + by];
  next?.focus();
  next?.scrollIntoView({ block: 'nearest' });
}
