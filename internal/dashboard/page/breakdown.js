// Where a job's time went, as raygo explain says it.

import { html } from './ui.js';
import { jobName, named, peerName, useAnswer } from './data.js';
import { duration } from './format.js';
import { percent } from './parts.js';

const causes = {
  queue: 'in the queue', starting: 'starting workers', fetching: 'fetching inputs', spilling: 'on spilled data',
  running: 'running', idle: 'CPUs idle',
};

const describe = (part) => [causes[part.cause], duration(part.seconds * 1e9), part.func_name, peerName(part.peer_id)].filter(Boolean).join(', ');

/** Breakdown divides the time of one job by cause, and says what is behind the largest. */
export function Breakdown({ id }) {
  const b = useAnswer(`api/job/${id}`, 3000).value.value?.rows.find((j) => j.job_id === id)?.breakdown;
  if (!b) return null;
  return html`<section class="part breakdown">
    <div class="head"><h2>Where the time went</h2><span class="soft">${jobName(id)}</span></div>
    <div class="sheet">
      <div class="share" role="img" aria-label=${b.parts.map(describe).join('; ')}>
        ${b.parts.filter((p) => p.seconds > 0).map((p) => html`<i key=${p.cause} data-cause=${p.cause} style=${{ flexGrow: 1000 * p.seconds / b.seconds }} title=${describe(p)}></i>`)}
      </div>
      <p class="say causes">${b.parts.map((p) => html`<span key=${p.cause} class=${p.cause === b.largest ? '' : 'soft'} title=${describe(p)}>
        <i data-cause=${p.cause}></i>${causes[p.cause] ?? p.cause} <b>${percent(p.seconds / b.seconds)}</b></span>`)}</p>
      ${b.running && html`<p class="say soft">Running tasks were loading ${percent(b.running.loading)} of their time,
        computing ${percent(b.running.computing)} and sleeping ${percent(b.running.sleeping)}.</p>`}
      ${b.notes?.map((note) => html`<p class="say warn" key=${note}>${named(note)}</p>`)}
      <p class="say strong">${named(b.finding)}</p>
      <p class="say soft">${b.advice.replace(" JOB'", ` ${id}'`)}</p>
      ${b.parts.filter((p) => p.finding).map((p) => html`<p class="say" key=${p.cause}>${named(p.finding)} <span class="soft">${p.advice}</span></p>`)}
      ${b.missing?.length > 0 && html`<p class="say warn">No recent figures from ${b.missing.map(peerName).join(', ')}: work there may count as idle time.</p>`}
    </div>
  </section>`;
}
