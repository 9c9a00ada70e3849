// The form that starts a job. Its fields come from the option table of `plumpos run`.
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import type { OptionSpec } from '../../../../common/cli/options.ts';
import type { StartForm } from '../../wire.ts';
import type { ViewProps } from '../actions.ts';
import { useFetched } from '../hooks.ts';

/** The options that are shown at once. The others are folded away. */
const COMMON: ReadonlySet<string> = new Set(['on', 'home', 'mem', 'nomig', 'now']);
const PREFIX = '--';
const VERBATIM = {
  class: 'mono',
  required: true,
  autocomplete: 'off',
  autocapitalize: 'off',
  spellcheck: false,
} as const;

export function StartDialog({ snapshot, actions }: ViewProps) {
  const { data, error } = useFetched<StartForm>('jobs/start');
  const [isSending, setSending] = useState(false);
  const command = useRef<HTMLInputElement>(null);
  useLayoutEffect(() => command.current?.focus(), [data]);
  const submit = (event: SubmitEvent) => {
    event.preventDefault();
    setSending(true);
    void actions.start(requestOf(new FormData(event.target as HTMLFormElement))).then(() => setSending(false));
  };
  const fields = (areCommon: boolean) =>
    Object.entries(data?.options ?? {})
      .filter(([name]) => COMMON.has(name) === areCommon)
      .map(([name, spec]) => <OptionField key={name} name={name} spec={spec} />);
  return (
    <>
      <h2 id="dialog-title">Start a job</h2>
      {error !== undefined && <p class="reason">{error}</p>}
      {data && (
        <form class="start" onSubmit={submit}>
          <label class="field">
            <span>Command, as in a shell</span>
            <input ref={command} name="command" {...VERBATIM} />
          </label>
          <label class="field">
            <span>Directory</span>
            <input name="directory" defaultValue={data.directory} {...VERBATIM} />
          </label>
          {fields(true)}
          <details>
            <summary>More options</summary>
            {fields(false)}
          </details>
          <datalist id="member-names">
            {snapshot.members.map(({ id, name }) => (
              <option key={id} value={name} />
            ))}
          </datalist>
          <button type="submit" class="primary" disabled={isSending}>
            Start
          </button>
        </form>
      )}
    </>
  );
}

function requestOf(form: FormData): unknown {
  const given = [...form].filter(([name, value]) => name.startsWith(PREFIX) && value !== '');
  const options = given.map(([name, value]) => ({ name: name.slice(PREFIX.length), value }));
  return { command: form.get('command'), directory: form.get('directory'), options };
}

function OptionField({
  name,
  spec: { type, help, value, choices },
}: {
  readonly name: string;
  readonly spec: OptionSpec;
}) {
  const common = { name: `${PREFIX}${name}`, id: `option-${name}`, 'aria-describedby': `help-${name}` };
  return (
    <div class="option">
      <label for={common.id}>
        <code>{common.name}</code>
      </label>
      {type === 'flag' && <input {...common} type="checkbox" />}
      {type === 'choice' && (
        <select {...common}>
          {['', ...(choices ?? [])].map((choice) => (
            <option key={choice} value={choice}>
              {choice || 'default'}
            </option>
          ))}
        </select>
      )}
      {type !== 'flag' && type !== 'choice' && (
        <input
          {...common}
          type="text"
          placeholder={value}
          list={value?.startsWith('NODE') ? 'member-names' : undefined}
          autocomplete="off"
        />
      )}
      <small id={`help-${name}`} class="muted">
        {help}
      </small>
    </div>
  );
}
