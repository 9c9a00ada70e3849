// Converts gossip entries into the load figures that commands and the API show.
import type { LoadFigures, NodeLoad } from '../../../../common/model/member/load-figures.ts';
import { FIELD, FLAG } from '../../../../common/model/member/load-message.ts';
import { demandIn } from './load-entry.ts';
import { openMosixLoad } from './slowness.ts';

/** Extracts the figures from one gossip entry. */
export function figuresIn(entry: Int32Array): LoadFigures {
  const field = (name: keyof typeof FIELD) => entry[FIELD[name]] as number;
  const { layout, ...demand } = demandIn(entry);
  return {
    ...demand,
    ...(layout && { layout }),
    freeMB: field('freeMB'),
    blocked: (field('flags') & FLAG.blocked) !== 0,
    pressed: (field('flags') & FLAG.pressed) !== 0,
  };
}

/** Converts figures that are `ageMs` old into their displayed form. */
export function nodeLoad(figures: LoadFigures, ageMs: number): NodeLoad {
  const { work, cpus, speed, layout, freeMB, unusedMB, blocked, pressed } = figures;
  return {
    load: Math.round(openMosixLoad({ work, cpus, speed })),
    utilisation: Math.min(100, Math.round(work / cpus)),
    speed,
    cores: layout?.cores ?? cpus,
    coreSpeed: Math.round((speed * (layout?.fastPercent ?? 100)) / 100),
    freeMB,
    ...(unusedMB === undefined ? {} : { unusedMB }),
    blocked,
    pressed,
    loadAgeMs: Math.max(0, Math.round(ageMs)),
  };
}
