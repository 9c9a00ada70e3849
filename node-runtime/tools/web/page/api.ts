// Sends requests to the web server with the token.
import { DIRECTION_CONTROLS } from '../../../common/base/controls.ts';

const TOKEN_KEY = 'plumpos-token';
export const NO_ANSWER = 'the server does not answer';

/** A request that the server refused. */
export class Refusal extends Error {
  readonly status: number;

  constructor(status: number, message: string) {
    super(message);
    this.status = status;
  }
}

/**
 * Moves the token from the address to this tab's storage, so that a wall screen does not show it and a reload keeps it.
 * @returns whether the address had a token
 */
export function takeToken(): boolean {
  const [, token, view = ''] = /^#token=([\w-]+)(?:&([\w/]+))?/.exec(location.hash) ?? [];
  if (token === undefined) return false;
  sessionStorage.setItem(TOKEN_KEY, token);
  history.replaceState(null, '', `${location.pathname}${view && `#${view}`}`);
  return true;
}

/** Reads JSON of the server. No input of a job can reverse the text around it. */
export function parseAnswer<T>(json: string): T {
  return JSON.parse(json.replace(DIRECTION_CONTROLS, '\ufffd')) as T;
}

/** @throws Refusal if the server answers with an error */
export async function request(path: string, init: RequestInit = {}): Promise<Response> {
  const headers = { authorization: `Bearer ${sessionStorage.getItem(TOKEN_KEY) ?? ''}` };
  const response = await fetch(`api/${path}`, { ...init, headers }).catch((cause: unknown) => {
    throw new Error(NO_ANSWER, { cause });
  });
  if (response.ok) return response;
  const { error } = parseAnswer<{ error: { message: string; hint?: string } }>(await response.text());
  throw new Refusal(response.status, error.hint === undefined ? error.message : `${error.message} (${error.hint})`);
}

export async function get<T>(path: string): Promise<T> {
  return parseAnswer(await (await request(path)).text());
}

export async function post<T>(path: string, body: unknown): Promise<T> {
  return parseAnswer(await (await request(path, { method: 'POST', body: JSON.stringify(body) })).text());
}

/** Saves a response as a file. A plain link could not send the token. */
export async function download(path: string, name: string): Promise<void> {
  const href = URL.createObjectURL(await (await request(path)).blob());
  Object.assign(document.createElement('a'), { href, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(href), 60_000);
}

/** Returns a path with a query string. */
export function withQuery(path: string, query: Readonly<Record<string, string | number>>): string {
  return `${path}?${new URLSearchParams(Object.entries(query).map(([name, value]) => [name, String(value)]))}`;
}
