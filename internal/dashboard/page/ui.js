// What views are made of: Preact with signals, and htm in place of JSX.

import { Component, h } from './lib/preact.js';
import htm from './lib/htm.js';

export { Component, Fragment, createRef, h, render } from './lib/preact.js';
export { useCallback, useEffect, useLayoutEffect, useMemo, useRef, useState } from './lib/hooks.js';
export { batch, computed, effect, signal, untracked, useComputed, useSignal, useSignalEffect } from './lib/signals.js';

export const html = htm.bind(h);

/**
 * memo draws a view again only when one of its properties is another value. Answers keep the
 * parts that did not change (see share in data.js), so a row that is the same is not drawn.
 */
export function memo(View) {
  return class extends Component {
    shouldComponentUpdate(next) {
      const now = this.props;
      const names = Object.keys(next);
      return names.length !== Object.keys(now).length || names.some((name) => next[name] !== now[name]);
    }

    render(props) {
      return h(View, props);
    }
  };
}
