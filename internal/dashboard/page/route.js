// Where the reader is: #/view/id?job=…&filter=…. The address alone says what is shown, so
// that it can be sent to somebody else.

import { computed, signal } from './ui.js';

const hash = signal(location.hash);

addEventListener('hashchange', () => { hash.value = location.hash; });

/** route is the view's name, the ID after it, and the query as URLSearchParams. */
export const route = computed(() => {
  const [path, query] = hash.value.replace(/^#\/?/, '').split('?', 2);
  const [view, id] = path.split('/', 2);
  return { view: view || 'overview', id: id ? decoded(id) : '', query: new URLSearchParams(query) };
});

/** job is the one that the page is narrowed to, or ''. */
export const job = computed(() => route.value.query.get('job') ?? '');

function decoded(text) {
  try {
    return decodeURIComponent(text);
  } catch {
    return text; // somebody typed it
  }
}

/**
 * to is the address of a view. The job that the page is narrowed to stays, unless query has
 * another. Lists become several values of one name; what is empty is left out.
 */
export function to(view, id = '', query = {}) {
  const q = new URLSearchParams();
  for (const [name, value] of Object.entries({ job: job.value, ...query })) {
    for (const v of [value].flat()) {
      if (v) q.append(name, v);
    }
  }
  const text = q.toString();
  return `#/${view}${id ? `/${encodeURIComponent(id)}` : ''}${text ? `?${text}` : ''}`;
}

/** go shows a view. */
export function go(view, id, query) {
  location.hash = to(view, id, query);
}

/** change gives the query of this view other values; the reader's way back stays as it is. */
export function change(query) {
  if (location.hash !== hash.peek()) return; // the reader has just left this view: hashchange is on its way
  const { view, id, query: now } = route.value;
  const all = {};
  for (const name of now.keys()) all[name] = now.getAll(name);
  history.replaceState(null, '', to(view, id, { ...all, ...query }));
  hash.value = location.hash;
}
