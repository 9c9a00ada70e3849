// Writes metrics in the Prometheus text format.

/** One sample: its labels as `name="value",…`, its value, and a suffix of the name such as `_bucket`. */
export type MetricSample = readonly [labels: string, value: number, suffix?: string];

/** Returns the lines of one metric. Its name gets the prefix `plumpos_`. */
export function metric(
  name: string,
  type: 'gauge' | 'counter' | 'histogram',
  help: string,
  samples: readonly MetricSample[],
): string[] {
  const full = `plumpos_${name}`;
  const lines = samples.map(([labels, value, suffix = '']) => `${full}${suffix}${labels && `{${labels}}`} ${value}`);
  return [`# HELP ${full} ${help}`, `# TYPE ${full} ${type}`, ...lines];
}
