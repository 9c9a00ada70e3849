// Builds HTML and SVG from templates, in which every value that is not itself markup becomes text.

/** Text that is already HTML. Only {@link markup} makes it from values. */
export interface Markup {
  readonly html: string;
}

type Value = string | number | Markup | readonly Markup[];

export function markup(parts: TemplateStringsArray, ...values: readonly Value[]): Markup {
  return { html: parts.reduce((all, part, i) => all + htmlOf(values[i - 1] ?? '') + part) };
}

function htmlOf(value: Value): string {
  if (typeof value !== 'object') return `${value}`.replace(/[&<>"']/g, (letter) => `&#${letter.charCodeAt(0)};`);
  return 'html' in value ? value.html : value.map(({ html }) => html).join('');
}
