// Histograms of durations as internal/ipc has them: four buckets for each power of two nanoseconds.

/** bucketStart is the shortest duration of a bucket, in nanoseconds. */
function bucketStart(i) {
  if (i < 4) return i;
  return (4 + (i % 4)) * 2 ** (Math.floor((i + 4) / 4) - 2);
}

/** merge adds histograms up, so that quantiles are right over all of them. */
export function merge(histograms) {
  const counts = [];
  let count = 0;
  let sum = 0;
  for (const h of histograms) {
    (h.counts ?? []).forEach((n, i) => { counts[i] = (counts[i] ?? 0) + n; });
    count += h.count;
    sum += h.sum_ns;
  }
  const some = histograms.filter((h) => h.count > 0);
  const all = {
    counts: Array.from(counts, (n) => n ?? 0), count, sum_ns: sum,
    min_ns: Math.min(...some.map((h) => h.min_ns)), max_ns: Math.max(...some.map((h) => h.max_ns)),
  };
  return { ...all, p50_ns: quantile(all, 0.5), p99_ns: quantile(all, 0.99) };
}

/** quantile is the duration that a share q of all are at most, as internal/ipc finds it. */
export function quantile(h, q) {
  if (!h.count) return 0;
  let left = Math.ceil(q * h.count);
  for (let i = 0; i < h.counts.length; i++) {
    if (h.counts[i] >= left) {
      const start = Math.max(bucketStart(i), h.min_ns), end = Math.min(bucketStart(i + 1), h.max_ns);
      return start + ((end - start) * (left - 0.5)) / h.counts[i];
    }
    left -= h.counts[i];
  }
  return 0;
}

/** shareBelow is which share of all is shorter than a duration, from 0 to 1. */
export function shareBelow(h, ns) {
  let below = 0;
  for (let i = 0; i < h.counts.length && bucketStart(i + 1) <= ns; i++) below += h.counts[i];
  return h.count ? below / h.count : 0;
}

/** span is the first and the last bucket that any of the histograms uses, and some room. */
export function span(histograms) {
  let from = Infinity;
  let to = 0;
  for (const { counts } of histograms) {
    const first = counts.findIndex((n) => n > 0);
    if (first < 0) continue;
    from = Math.min(from, first);
    to = Math.max(to, counts.findLastIndex((n) => n > 0) + 1);
  }
  return from < to ? { from: from - (from % 4), to: to + 3 - ((to + 3) % 4) } : { from: 0, to: 4 };
}

/** outline is the path of a histogram's shape, one wide for each bucket of the span and one high. */
export function outline(h, { from, to }) {
  const most = Math.max(...h.counts, 1);
  let path = `M0 1`;
  for (let i = from; i < to; i++) path += `V${(1 - (h.counts[i] ?? 0) / most).toFixed(2)}H${i - from + 1}`;
  return `${path}V1Z`;
}

/** between says in nanoseconds from where to where a span reaches. */
export const between = ({ from, to }) => [bucketStart(from), bucketStart(to)];
