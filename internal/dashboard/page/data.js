// Answers from the peer: asked for once, asked again and again, or told as things happen.
// In a report they were recorded, and nothing is asked.

import { batch, computed, signal, useEffect, useSignal } from './ui.js';
import { meet } from './colors.js';
import { look, recorded } from './recorded.js';
import { job } from './route.js';

export { recorded };

/** expired says that the token in the address is refused: trying again is of no use. */
export const expired = signal(false);

/** get asks for a path such as api/jobs. It throws an Error that says what to do. */
export async function get(path, options) {
  if (recorded) return look(path);
  let answer;
  try {
    answer = await fetch(path, options);
  } catch (err) {
    if (err.name === 'AbortError') throw err;
    throw new Error('Connection lost. If raygo dashboard has ended, run it again and open the address that it prints.');
  }
  expired.value = answer.status === 401;
  if (expired.peek()) throw new Error('This address has expired. Open the one that raygo dashboard has printed last.');
  const body = await answer.json().catch(() => null);
  if (answer.ok && body !== null) return body;
  throw new Error(body?.error ?? `${path} returned ${answer.status} ${answer.statusText}`);
}

/** share is next with every part of old that is equal in its place, so that a view sees what changed. */
export function share(old, next) {
  if (old === next || !old || !next || typeof old !== 'object' || typeof next !== 'object') return next;
  if (Array.isArray(old) !== Array.isArray(next)) return next;
  const names = Object.keys(next);
  let same = names.length === Object.keys(old).length;
  for (const name of names) {
    next[name] = share(old[name], next[name]);
    same &&= next[name] === old[name];
  }
  return same ? old : next;
}

// Peers have other work: a slow question rests so many times as long as it took, up to so many milliseconds.
const restFactor = 100, longestRest = 15_000;

/**
 * useAnswer asks for a path and again every so many milliseconds, while the page is seen. It
 * gives a signal of { value, error, busy }; the last value stays while another is on its way.
 */
export function useAnswer(path, every = 0) {
  const answer = useSignal({ value: null, error: '', busy: true });
  useEffect(() => {
    const stop = new AbortController();
    let timer, answered = false;
    const ask = async () => {
      const began = Date.now();
      try {
        const value = share(answer.peek().value, await get(path, { signal: stop.signal }));
        answer.value = share(answer.peek(), { value, error: '', busy: false });
        answered = true;
      } catch (err) {
        if (stop.signal.aborted) return;
        answer.value = { value: answered ? answer.peek().value : null, error: err.message, busy: false }; // not that of another path
      }
      const rest = answer.peek().error ? 0 : Math.min(restFactor * (Date.now() - began), longestRest);
      if (every && !recorded && !expired.peek()) timer = setTimeout(whenSeen, Math.max(every, rest));
    };
    const whenSeen = () => {
      if (!document.hidden) return ask();
      document.addEventListener('visibilitychange', whenSeen, { once: true, signal: stop.signal });
    };
    answer.value = { ...answer.peek(), busy: true };
    ask();
    return () => {
      stop.abort();
      clearTimeout(timer);
    };
  }, [path, every]);
  return answer;
}

/** live is what is told about once a second: status, functions and jobs are answers, or null before the first. */
export const live = {
  status: signal(null),
  functions: signal(null),
  jobs: signal(null),
  problem: signal(''), // why something of it is not told, and what to do
  heard: signal(0), // when the last of it came, in Unix milliseconds
};

const problems = new Map(); // what is wrong, by the name of what is not told

function trouble(name, error) {
  if (error) problems.set(name, error);
  else problems.delete(name);
  live.problem.value = problems.get('page') ?? problems.values().next().value ?? '';
}

function hear(name, value) {
  batch(() => {
    live.heard.value = Date.now();
    live[name].value = share(live[name].peek(), value);
    trouble(name, '');
    trouble('page', '');
    meet([...live.functions.value?.functions ?? [], ...live.status.value?.demands ?? []]);
  });
}

/** listen keeps live up to date until the page is left. */
export function listen() {
  if (recorded) {
    for (const name of ['status', 'functions', 'jobs']) {
      if (recorded[`api/${name}`]) hear(name, recorded[`api/${name}`]);
    }
    return;
  }
  let source, again;
  const open = () => {
    source?.close();
    clearTimeout(again);
    if (document.hidden) return;
    source = new EventSource(`api/live${job.value ? `?job=${job.value}` : ''}`);
    for (const name of ['status', 'functions', 'jobs']) {
      source.addEventListener(name, (event) => hear(name, JSON.parse(event.data)));
    }
    source.addEventListener('problem', (event) => {
      const { error, of } = JSON.parse(event.data);
      trouble(of ?? 'page', error);
    });
    source.onerror = async () => {
      source.close(); // it gives up for good on some answers, and does not say what is wrong: another request does
      trouble('page', await get('api/self').then(() => '', (err) => err.message));
      if (!expired.peek()) again = setTimeout(open, 2000);
    };
  };
  document.addEventListener('visibilitychange', open);
  job.subscribe(() => {
    live.functions.value = null;
    open();
  });
}

/** now is the peers' time, once a second, for what says how long ago something was. The reader's clock may be another. */
export const now = signal(Date.now());

/** ahead is how many milliseconds the peers' clock is before the reader's. Less than a second is the way of an answer. */
const ahead = computed(() => {
  const t = live.status.value ? Date.parse(live.status.value.time) - live.heard.peek() : 0;
  return Math.abs(t) > 1000 ? t : 0;
});

if (recorded) {
  now.value = Date.parse(recorded['api/status']?.time ?? Date.now());
} else {
  setInterval(() => { if (!document.hidden) now.value = Date.now() + ahead.value; }, 1000);
}

// After how many milliseconds without news figures are old: news comes every second, or every ten if there is much.
const silence = 30_000, afterProblem = 3000;

/** old is the moment that the page's figures are of, by the reader's clock, if no peer tells new ones; else 0. */
export const old = computed(() => {
  const heard = live.heard.value, quiet = now.value && Date.now() - heard;
  return heard && !recorded && quiet > (live.problem.value ? afterProblem : silence) ? heard : 0;
});

const hosts = new Map(); // machines' names by peer: one that does not answer any more does not say its own

/** peerNames are what people call peers: the machine's name, and the end of the ID where it has several. */
export const peerNames = computed(() => {
  const nodes = live.status.value?.nodes.rows ?? [];
  for (const n of nodes) if (n.hostname) hosts.set(n.peer_id, n.hostname);
  const all = nodes.map((n) => hosts.get(n.peer_id));
  return new Map(nodes.map(({ peer_id: id }) => {
    const host = hosts.get(id);
    if (!host) return [id, `…${id.slice(-5)}`];
    return [id, all.indexOf(host) === all.lastIndexOf(host) ? host : `${host} ${id.slice(-5)}`];
  }));
});

/** peerName is what people call a peer. */
export const peerName = (id) => peerNames.value.get(id) ?? (id ? `…${id.slice(-5)}` : '');

/** named is a text with the names of peers in place of their IDs. */
export const named = (text) => text.replace(/(12D3KooW[1-9A-HJ-NP-Za-km-z]{44})(?: \(host [^)]*\))?/g, (_, id) => peerName(id));

/** jobName is what people call a job. */
export function jobName(id) {
  const j = live.jobs.value?.rows.find((row) => row.job_id === id);
  return j ? `job ${j.name || j.program}` : `job ${id}`;
}

/** self is what serves the page: { version, peer, can_cancel }; null until it has answered. */
export const self = signal(null);
if (!recorded) get('api/self').then((answer) => { self.value = answer; }, () => {}); // live tells if nobody answers
