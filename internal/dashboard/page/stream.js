// The stream: what each worker did over time.

import { html, useEffect, useRef, useMemo } from './ui.js';
import { Answered, Func, Level, Peer, Swatch, Wrong } from './parts.js';
import { live, now, recorded } from './data.js';
import { ago, bytes, clock, count, duration, known, plural } from './format.js';
import { brief } from './labels.js';
import { NoTasks } from './functions.js';
import { change, go, job, to } from './route.js';
import { Minimap } from './minimap.js';
import { Perfetto } from './perfetto.js';
import { Scope } from './scope.js';
import { zoom } from './span.js';
import { received, totals } from './lanes.js';

const lengths = [['10 s', 10_000], ['1 min', 60_000], ['10 min', 600_000], ['1 h', 3600_000]];

function Lengths({ scope }) {
  const shown = scope.shown.value;
  const length = shown ? Math.round(shown.to - shown.from) : scope.length;
  const pick = (ms) => {
    const stretch = scope.stretch();
    scope.show({ from: stretch.to - ms, to: stretch.to }, scope.follows.peek());
  };
  return html`<div class="choice" role="group" aria-label="Time range">
    ${lengths.map(([text, ms]) => html`<button key=${ms} type="button"
      aria-pressed=${Math.abs(length - ms) < 2} onClick=${() => pick(ms)}>${text}</button>`)}
    <button type="button" aria-label="Closer" title="Closer: +" onClick=${() => scope.closer(0.5)}>+</button>
    <button type="button" aria-label="Farther" title="Farther: −" onClick=${() => scope.closer(2)}>−</button>
  </div>`;
}

function Follow({ scope }) {
  if (recorded) return null;
  const follows = scope.follows.value;
  const turn = () => {
    if (!follows) return scope.show(scope.stretch(), true);
    const { from, to: end } = scope.stretch();
    return scope.show({ from: from - 1, to: end - 1 });
  };
  return html`<button type="button" class="follow" aria-pressed=${follows} onClick=${turn}
    title=${follows ? 'Pause live updates' : 'Resume live updates (End)'}>Live</button>`;
}

function Legend({ scope, sums }) {
  const chosen = scope.chosen.value;
  const turn = (name) => {
    const next = new Set(chosen);
    if (!next.delete(name)) next.add(name);
    scope.chosen.value = next.size ? next : null;
  };
  const names = sums.map(({ name }) => name).sort();
  const briefs = names.map(brief);
  const alike = new Set(briefs.filter((text, i) => briefs.indexOf(text) !== i));
  return html`<div class="chips">
    <div class="names" role="group" aria-label="Functions to show">
      ${names.map((name, i) => html`<button key=${name} type="button" class=${chosen && !chosen.has(name) ? 'off' : ''} title=${name}
        aria-pressed=${Boolean(chosen?.has(name))} onClick=${() => turn(name)}>
        <${Swatch} name=${name} />${alike.has(briefs[i]) ? name : briefs[i]}</button>`)}
    </div>
    <span class="signs"><i class="sign failed"></i><i class="sign failed short" title="on a narrow bar"></i>failed <i class="sign waits"></i>blocked <i class="sign moves"></i>data transfer</span>
  </div>`;
}

const does = { ran: 'ran', failed: 'failed after', running: 'running for', transfer: 'transferred in' };

// Card tells what is below the pointer.
function Card({ scope }) {
  const under = scope.under.value;
  if (!under) return null;
  const { x, y, bar, inside, group, lane } = under;
  const name = scope.scene.peek().functions[bar.f];
  const began = scope.scene.peek().origin + bar.s / 1000;
  const took = bar.k === 'running' ? (scope.now() - began) * 1e6 : (bar.e - bar.s) * 1e3;
  const several = bar.n > 1;
  const left = x > scope.width / 2;
  const style = {
    [left ? 'right' : 'left']: `${left ? scope.width - x + 14 : x + 14}px`,
    ...(y > scope.height / 2 ? { bottom: `${scope.height - y + 10}px` } : { top: `${y + 14}px` }),
  };
  return html`<div class="card" style=${style}>
    <b>${name ? html`<${Swatch} name=${name} />${name}` : 'Incoming data'}</b>
    <p>${several ? `${plural(bar.n, bar.k === 'transfer' ? 'object' : 'task')} in ${duration(took)}, ${Math.round((bar.b ?? 1) * 100)} % busy`
      : `${does[bar.k] ?? ''} ${duration(took)}${bar.a > 0 ? `, attempt ${bar.a + 1}` : ''}`}</p>
    ${several && bar.k === 'failed' && html`<p class="bad">some of them failed</p>`}
    ${bar.bytes > 0 && html`<p>${bytes(bar.bytes)}</p>`}
    ${inside && html`<p>${inside.k === 'waited' ? `waiting for other tasks, ${duration((inside.e - inside.s) * 1e3)}`
      : `${scope.scene.peek().functions[inside.f] ?? 'a named span'}, ${duration((inside.e - inside.s) * 1e3)}`}</p>`}
    <p class="soft">${clock(began)} · ${group.name}${lane.pid ? ` · worker ${lane.pid}` : ''}</p>
    ${bar.t ? html`<a href=${to('task', bar.t)}>Open the task</a>` : several && html`<span class="soft">Zoom in to see each task</span>`}
  </div>`;
}

// Sums says in words and numbers what the picture shows.
function Sums({ scope, sums }) {
  const shown = scope.shown.value;
  if (!shown || !sums.length) return null;
  const all = sums.reduce((total, { busy }) => total + busy, 0);
  return html`<section class="part">
    <div class="head"><h2>In this range</h2><span class="soft">${clock(shown.from)} to ${clock(shown.to)}</span></div>
    <div class="sheet scroll"><table class="sums">
      <thead><tr><th>Function</th><th class="num">Attempts</th><th class="num">Failures seen</th>
        <th class="num">Worker time</th><th><span class="hidden">Share of it</span></th></tr></thead>
      <tbody>${sums.map((sum) => html`<tr key=${sum.name}>
        <td><${Func} name=${sum.name} /></td><td class="num">${sum.rough && 'about '}${count(sum.tasks)}</td>
        <td class="num ${sum.failed ? 'bad' : 'soft'}">${count(sum.failed)}</td><td class="num">${duration(sum.busy * 1e6)}</td>
        <td class="wide"><${Level} of=${sum.busy / all} func=${sum.name} /></td>
      </tr>`)}</tbody>
    </table></div>
    ${sums.some(({ rough }) => rough) && html`<p class="note">Tasks too short to be drawn alone count for the function
      that took most of their time. Zoom in, or see <a href=${to('functions')}>Functions</a>, for exact numbers.</p>`}
  </section>`;
}

const mostReceivers = 10;

// Transfers lists the peers that spent the longest on receiving objects, so that a slow link stands out.
function Transfers({ scene, shown }) {
  const all = scene && shown ? received(scene, shown) : [];
  if (!all.length) return null;
  return html`<section class="part">
    <div class="head"><h2>Transfers in this range</h2>
      ${all.length > mostReceivers && html`<span class="soft">${mostReceivers} of ${plural(all.length, 'peer')}</span>`}</div>
    <div class="sheet scroll"><table>
      <thead><tr><th>Received by</th><th class="num">Objects</th><th class="num">Size</th><th class="num">Time</th><th class="num">Rate</th></tr></thead>
      <tbody>${all.slice(0, mostReceivers).map(({ id, objects, size, busy }) => html`<tr key=${id}>
        <td><${Peer} id=${id} /></td><td class="num">${count(objects)}</td><td class="num">${bytes(size)}</td>
        <td class="num">${duration(busy * 1e6)}</td><td class="num">${bytes(Math.round(1000 * size / busy))}/s</td>
      </tr>`)}</tbody>
    </table></div>
  </section>`;
}

function Missing({ answer }) {
  if (!answer) return null;
  const lanes = answer.lanes?.length ?? 0;
  return html`
    <${Answered} peers=${answer.peers} />
    ${answer.total > lanes && html`<p class="note">${count(lanes)} of ${count(answer.total)} lanes are drawn.</p>`}
    ${answer.missing > 0 && html`<p class="note">
      ${plural(answer.missing, 'attempt')} in this range ${answer.missing === 1 ? 'is' : 'are'} no longer in the history.</p>`}
    ${answer.dropped && html`<p class="note">This range may be incomplete. The history has dropped ${
      Object.entries(answer.dropped).map(([kinds, n]) => plural(n, kinds.slice(0, -1))).join(', ')}.</p>`}`;
}

// Nothing says that nothing ran, and leads to what ran last.
function Nothing({ scope }) {
  const { from: first, to: end } = scope.shown.value;
  const last = live.jobs.value?.rows.find((j) => j.tasks > 0 && known(j.end_time) && (!scope.job || j.job_id === scope.job));
  const seen = last && Date.parse(last.end_time) > first && Date.parse(last.start_time) < end;
  const see = () => {
    const from = Date.parse(last.start_time), until = Math.max(Date.parse(last.end_time), from + 100);
    scope.show(zoom({ from, to: until }, 1.1, (from + until) / 2));
  };
  return html`<p class="nothing">Nothing ran in this range.
    ${last && !seen && html` <button type="button" onClick=${see}>
      See ${last.name || last.program}, ended ${ago(last.end_time, now.value)}</button>`}</p>`;
}

function View({ args }) {
  const scroller = useRef(), canvas = useRef(), spacer = useRef();
  const scope = useMemo(() => new Scope({
    job: job.value, from: Number(args.query.get('from')), to: Number(args.query.get('to')), open: (id) => go('task', id),
  }), [job.value]);
  useEffect(() => scope.attach(scroller.current, canvas.current, spacer.current), [scope]);
  const shown = scope.shown.value, scene = scope.scene.value, follows = scope.follows.value;
  // The address says what is seen, once somebody has gone back: it can be sent to others, and the way back leads here.
  useEffect(() => {
    if (shown && !recorded) change(follows ? { from: '', to: '' } : { from: Math.floor(shown.from), to: Math.ceil(shown.to) });
  }, [shown, follows]);
  const sums = useMemo(() => (scene && shown ? totals(scene, shown) : []), [scene, shown]);
  const idle = scene && !sums.length;
  const never = idle && live.functions.value?.total === 0;
  return html`<div class="stream">
    <div class="bar">
      <${Follow} scope=${scope} /><${Lengths} scope=${scope} /><${Minimap} key=${scope.job} scope=${scope} /><${Perfetto} job=${job.value} />
    </div>
    <${Legend} scope=${scope} sums=${sums} />
    <${Wrong} error=${scope.problem.value} /><${Missing} answer=${scope.answer.value} />
    <div class="sheet lanes">
      <div class="scroller" ref=${scroller} tabindex="0" role="group"
        aria-label="Workers over time. Arrows move, plus and minus zoom, End resumes live updates.">
        <canvas ref=${canvas}></canvas><div ref=${spacer}></div>
      </div>
      ${idle && !never && html`<${Nothing} scope=${scope} />`}
      <${Card} scope=${scope} />
    </div>
    ${never && html`<${NoTasks} />`}
    <${Sums} scope=${scope} sums=${sums} />
    <${Transfers} scene=${scene} shown=${shown} />
  </div>`;
}

/** stream shows workers over time. */
export const stream = { id: 'stream', title: 'Stream', key: 's', View };
