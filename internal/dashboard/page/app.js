// The page around the views: where one is, which job it is about, and what is wrong with the
// peer that answers.

import { Component, html, render, useEffect, useRef } from './ui.js';
import { applyTheme, setTheme, theme } from './colors.js';
import { expired, listen, live, now, old, recorded } from './data.js';
import { ago, clock, count, day, exact, known } from './format.js';
import { handleKeys, keys } from './keys.js';
import { isGone } from './parts.js';
import { change, go, job, route, to } from './route.js';
import { actors } from './actors.js';
import { charts } from './charts.js';
import { functions } from './functions.js';
import { groups } from './groups.js';
import { jobs } from './jobs.js';
import { objects } from './objects.js';
import { overview } from './overview.js';
import { peers } from './peers.js';
import { stream } from './stream.js';
import { task } from './task.js';
import { tasks } from './tasks.js';

/** views are all of them, in the order of the tabs. One without a key has no tab, and is under another's. */
const views = [
  overview,
  stream,
  functions,
  tasks,
  actors,
  groups,
  jobs,
  peers,
  objects,
  charts,
  task,
];

function Tabs() {
  const here = views.find((view) => view.id === route.value.view);
  const tabs = views.filter((view) => view.key);
  return html`<nav aria-label="Views">
    ${tabs.map((view) => html`<a key=${view.id} href=${to(view.id)} aria-current=${view === here ? 'page' : view.id === here?.under ? 'true' : null}
      title=${`g ${view.key}`}>${view.title}</a>`)}
  </nav>`;
}

/** maxJobs bounds the choice of jobs; the view of jobs has them all. */
const maxJobs = 50;

function JobChoice() {
  const rows = live.jobs.value?.rows ?? [];
  const shown = rows.filter((j, i) => i < maxJobs || j.job_id === job.value);
  const missing = job.value && !shown.some((j) => j.job_id === job.value);
  if ((rows.length === 0 || recorded) && !job.value) return null;
  const choose = ({ target }) => (['task', 'actors', 'groups'].includes(route.value.view) && route.value.id ? go('overview', '', { job: target.value }) : change({ job: target.value, page: '', from: '', to: '' }));
  return html`<select aria-label="Job" value=${job.value} onChange=${choose}>
    <option value="">All jobs</option>
    ${missing && html`<option value=${job.value}>${job.value}</option>`}
    ${shown.map((j) => html`<option key=${j.job_id} value=${j.job_id}>
      ${j.name || j.program}, ${known(j.end_time) ? ago(j.end_time, now.value) : 'running'}</option>`)}
  </select>`;
}

function PeersNow() {
  const nodes = live.status.value?.nodes;
  if (!nodes) return null;
  if (old.value) return html`<a class="alive unknown" href=${to('peers')}>${count(nodes.total)} peers at ${clock(old.value)}</a>`;
  const alive = nodes.rows.filter((n) => n.alive).length;
  const total = nodes.total - nodes.rows.filter((n) => !n.alive && isGone(n)).length;
  return html`<a class="alive ${alive < total ? 'some' : ''}" href=${to('peers')}>
    ${alive < total ? `${count(alive)} of ${count(total)}` : count(alive)} ${total === 1 ? 'peer' : 'peers'}
  </a>`;
}

const themes = { '': 'light', light: 'dark', dark: '' };

function ThemeSwitch() {
  const name = theme.value || 'system';
  return html`<button type="button" class="icon" onClick=${() => setTheme(themes[theme.value])}
    aria-label=${`Colours: ${name}. Change them`} title=${`Colours: ${name}`}>
    <svg viewBox="0 0 16 16" width="16" height="16" aria-hidden="true">
      <circle cx="8" cy="8" r="6" fill="none" stroke="currentColor" stroke-width="1.5" />
      ${theme.value !== 'light' && html`<path d="M8 2a6 6 0 0 1 0 12z" fill="currentColor" />`}
      ${theme.value === 'dark' && html`<path d="M8 2a6 6 0 0 0 0 12z" fill="currentColor" />`}
    </svg>
  </button>`;
}

function Problem() {
  const since = old.value;
  if (!live.problem.value && !since) return null;
  const says = !live.heard.value ? 'No response yet.'
    : since ? `No response since ${clock(since)} (${ago(since, Date.now())}). The data shown is from then.` : 'Some data is missing.';
  return html`<div class="problem">
    <b>${says}</b>
    ${' '}<span role="alert">${(live.problem.value || 'The peer is not responding').replace(/\.$/, '')}.${!expired.value && ' The page reconnects automatically.'}</span>
  </div>`;
}

/** Report says what this page is, if no peer answers it, and what was left out of it. */
function Report() {
  if (!recorded) return null;
  const { time } = recorded['api/status'] ?? {};
  return html`<div class="report">
    <b>Report</b>${time && html` from <time title=${exact(time)}>${day(time)}</time>`}. It does not update.
    ${(recorded.left_out ?? []).map((text) => html` <span key=${text} class="warn">${text}.</span>`)}
  </div>`;
}

function Help({ dialog }) {
  return html`<dialog ref=${dialog} aria-labelledby="help">
    <h2 id="help">Keyboard</h2>
    <dl class="keys">
      ${keys.map(([key, does]) => html`<dt key=${key}>${key.split('  ').map((k) => html`<kbd>${k}</kbd> `)}</dt><dd>${does}</dd>`)}
      ${views.filter((view) => view.key).map((view) => html`<dt key=${view.id}><kbd>g</kbd> <kbd>${view.key}</kbd></dt><dd>${view.title}</dd>`)}
    </dl>
    <form method="dialog"><button>Close</button></form>
  </dialog>`;
}

/** Guard says so when a view breaks; the rest of the page goes on. */
class Guard extends Component {
  constructor() {
    super();
    this.state = { error: null };
  }

  componentDidCatch(error) {
    console.error(error);
    this.setState({ error });
  }

  render({ children }, { error }) {
    if (!error) return children;
    return html`<p class="note bad" role="alert">This view crashed: ${error.message}. Reload the page.</p>`;
  }
}

function Page() {
  const dialog = useRef();
  const { view: id, ...args } = route.value;
  const view = views.find((v) => v.id === id);
  useEffect(() => handleKeys(views, () => dialog.current.showModal()), []);
  useEffect(() => {
    document.title = `${view?.title ?? 'Not found'} · raygo`;
    document.querySelector('nav [aria-current]')?.scrollIntoView({ block: 'nearest', inline: 'center' });
  }, [view]);
  return html`
    <a class="skip" href="#main" onClick=${(event) => { event.preventDefault(); document.querySelector('main').focus(); }}>Skip to content</a>
    <header>
      <h1 class="hidden">${view?.title ?? 'Not found'}</h1>
      <a class="name" href=${to('overview')}>raygo</a>
      <${Tabs} />
      <div class="tools">
        <${JobChoice} /><${PeersNow} /><${ThemeSwitch} />
        <button type="button" class="icon" aria-label="Keyboard" title="Keyboard: ?" onClick=${() => dialog.current.showModal()}>?</button>
      </div>
    </header>
    <${Problem} /><${Report} />
    <main id="main" tabindex="-1" class=${`${id} ${old.value ? 'old' : ''}`}>
      <${Guard} key=${id}>
        ${view ? html`<${view.View} args=${args} />` : html`<p class="note">Page not found. <a href=${to('overview')}>Overview</a></p>`}
      <//>
    </main>
    <${Help} dialog=${dialog} />`;
}

applyTheme();
listen();
const root = document.getElementById('page');
root.textContent = '';
render(html`<${Page} />`, root);
