// What the process of a task or an actor really uses.

import { html } from './ui.js';
import { useAnswer } from './data.js';
import { bytes } from './format.js';
import { Fact, percent } from './parts.js';

/** Uses is a fact with the memory and CPU use of a living worker and its child processes. */
export function Uses({ peer, pid }) {
  const answer = useAnswer(`api/workers?filter=peer_id=${encodeURIComponent(peer)}`, 2000).value;
  const use = answer.value?.rows.find((w) => w.peer_id === peer && w.pid === pid)?.use;
  return use && html`<${Fact} title="Uses">${bytes(use.memory)}, ${percent(use.cpus)} of a CPU<//>`;
}
