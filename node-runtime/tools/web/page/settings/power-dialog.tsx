// The dialog that switches nodes off, reboots them and wakes them.
import { useState } from 'preact/hooks';
import { isLiving } from '../../../../common/model/member/member.ts';
import type { PowerAction, PowerRequest, PowerResult, WakeTarget } from '../../../../common/model/member/power.ts';
import { type Actions, POWER_WORDS, type ViewProps } from '../actions.ts';
import { countText } from '../format.ts';
import { useFetched } from '../hooks.ts';

const REFRESH_MS = 2000;

/** `key` is the overlay address of a node that is up, and a MAC address of one that is not. */
interface Choice {
  readonly key: string;
  readonly name: string;
}

/** A request that waits for its confirmation, and what a dry run has found. */
interface Plan {
  readonly request: PowerRequest;
  readonly results: readonly PowerResult[];
}

export function PowerDialog({ snapshot, actions }: ViewProps) {
  const { data: known = [], error } = useFetched<WakeTarget[]>('members/wake', REFRESH_MS);
  const [plan, setPlan] = useState<Plan>();
  const up = snapshot.members.filter((member) => member.kind === 'node' && isLiving(member));
  const down = known.filter((node) => !node.up);
  const prepare = (action: PowerAction) => async (on: readonly string[]) => {
    const results = await actions.previewPower({ action, on });
    setPlan(results && { request: { action, on }, results });
  };
  return (
    <>
      <h2 id="dialog-title">Power</h2>
      {plan === undefined ? (
        <>
          <NodeChoice
            title="Nodes that are up"
            nodes={up.map(({ id, name }) => ({ key: id, name }))}
            buttons={{ 'Reboot…': prepare('reboot'), 'Switch off…': prepare('off') }}
          />
          <NodeChoice
            title="Nodes that are off"
            nodes={down.map(({ name, macs }) => ({ key: macs[0] ?? name, name }))}
            buttons={{ Wake: (on) => actions.wake({ on }) }}
          />
          {error !== undefined && <p class="reason">{error}</p>}
        </>
      ) : (
        <Confirmation plan={plan} actions={actions} onDone={() => setPlan(undefined)} />
      )}
    </>
  );
}

interface ChoiceProps {
  readonly title: string;
  readonly nodes: readonly Choice[];
  readonly buttons: Readonly<Record<string, (keys: readonly string[]) => unknown>>;
}

function NodeChoice({ title, nodes, buttons }: ChoiceProps) {
  const [ticked, setTicked] = useState<readonly string[]>([]);
  const all = nodes.map(({ key }) => key);
  const chosen = all.filter((key) => ticked.includes(key));
  const isAll = chosen.length === all.length;
  const toggle = (key: string) => setTicked(chosen.includes(key) ? chosen.filter((k) => k !== key) : [...chosen, key]);
  return (
    <fieldset aria-label={title}>
      <h3>{title}</h3>
      {nodes.length === 0 ? (
        <p class="muted">None.</p>
      ) : (
        <>
          <div class="choices">
            {nodes.map(({ key, name }) => (
              <label key={key}>
                <input type="checkbox" checked={chosen.includes(key)} onChange={() => toggle(key)} />
                <span class="cut">{name}</span>
              </label>
            ))}
          </div>
          <div class="buttons">
            <button type="button" class="link" onClick={() => setTicked(isAll ? [] : all)}>
              {isAll ? 'Select none' : 'Select all'}
            </button>
            {Object.entries(buttons).map(([label, act], index) => (
              <button
                key={label}
                type="button"
                class={index === 0 ? 'end' : undefined}
                disabled={chosen.length === 0}
                onClick={() => void act(chosen)}
              >
                {label}
              </button>
            ))}
          </div>
        </>
      )}
    </fieldset>
  );
}

interface ConfirmationProps {
  readonly plan: Plan;
  readonly actions: Actions;
  onDone(): void;
}

function Confirmation({ plan: { request, results }, actions, onDone }: ConfirmationProps) {
  const [force, setForce] = useState(false);
  const { button, risk } = POWER_WORDS[request.action];
  const notes = results.flatMap(({ name, error, losses, warnings }) => [
    ...(error === undefined || losses.length > 0 ? [] : [`${name} stays on: ${error}.`]),
    ...warnings.map((warning) => `${name} ${risk}: ${warning}.`),
  ]);
  const confirm = () => {
    actions.power({ ...request, force });
    onDone();
  };
  return (
    <>
      <h3>{`${button} ${countText(results.length, 'node')}?`}</h3>
      <p>{`${results.map(({ name }) => name).join(', ')}. Guests move away first.`}</p>
      {results
        .filter(({ losses }) => losses.length > 0)
        .map(({ name, overlay, losses }) => (
          <div key={overlay} class="reason">
            {force ? `${name} will lose:` : `${name} stays on, because it would lose:`}
            <ul aria-label={`Losses of ${name}`}>
              {losses.map((loss, index) => (
                <li key={`${index} ${loss}`}>{loss}</li>
              ))}
            </ul>
          </div>
        ))}
      {notes.map((note) => (
        <p key={note} class="reason">
          {note}
        </p>
      ))}
      <label class="tick">
        <input type="checkbox" checked={force} onChange={() => setForce(!force)} />
        Even if jobs, scratch files or checkpoints are lost
      </label>
      <div class="buttons">
        <button type="button" class="end" ref={focus} onClick={onDone}>
          Cancel
        </button>
        <button type="button" class="danger" onClick={confirm}>
          {button}
        </button>
      </div>
    </>
  );
}

/** The button that had the focus is gone. */
function focus(element: HTMLElement | null): void {
  element?.focus();
}
