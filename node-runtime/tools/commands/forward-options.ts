// Checks the `--forward` of batch and sbatch, which pass it on to `plumpos run`.
import { PlumpError } from '../../common/base/errors.ts';
import { MAX_FORWARDED_PORTS } from '../../common/model/job/job-spec.ts';

/** @throws PlumpError PLUMP_USAGE */
export function forwardOptions(values: readonly string[]): string[] {
  const ports = values.flatMap((value) => value.split(','));
  if (ports.length > MAX_FORWARDED_PORTS)
    throw new PlumpError('PLUMP_USAGE', `--forward takes at most ${MAX_FORWARDED_PORTS} ports`);
  return ports.map((port) => {
    if (!/^[1-9]\d{0,4}$/.test(port) || Number(port) > 65_535)
      throw new PlumpError('PLUMP_USAGE', `--forward takes ports, as 5432 or 5432,8000, not '${port}'`);
    return `--forward=${port}`;
  });
}
