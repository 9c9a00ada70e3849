// The frame of the page: header, navigation, warnings, the current view, the dialog and the notice.
import type { ComponentChildren } from 'preact';
import { useEffect, useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks';
import { Actions, type DialogName, type Notice } from './actions.ts';
import { takeToken } from './api.ts';
import { clockText, sentence } from './format.ts';
import { HistoryView } from './history/history-view.tsx';
import { JobDialog } from './jobs/job-dialog.tsx';
import { JobsView } from './jobs/jobs-view.tsx';
import { StartDialog } from './jobs/start-dialog.tsx';
import { MapView } from './map/map-view.tsx';
import { Overview } from './overview/overview.tsx';
import { PowerDialog } from './settings/power-dialog.tsx';
import { SettingsView } from './settings/settings-view.tsx';
import { type FeedState, useFeed } from './use-feed.ts';
import { SweepsView } from './sweeps/sweeps-view.tsx';

const VIEWS = [
  { name: 'overview', title: 'Overview', View: Overview },
  { name: 'map', title: 'Map', View: MapView },
  { name: 'jobs', title: 'Jobs', View: JobsView },
  { name: 'sweeps', title: 'Sweeps', View: SweepsView },
  { name: 'settings', title: 'Settings', View: SettingsView },
  { name: 'history', title: 'History', View: HistoryView },
] as const;
const NOTICE_MS = 8000;
const THEME_KEY = 'plumpos-theme';

export function App() {
  const feed = useFeed();
  const { snapshot, problem } = feed;
  const { title, View } = useView();
  const [notice, setNotice] = useState<Notice>();
  const [dialog, setDialog] = useState<DialogName>();
  const actions = useMemo(() => new Actions(setNotice, setDialog), []);
  useEffect(() => {
    const timer = notice?.kind === 'done' ? setTimeout(() => setNotice(undefined), NOTICE_MS) : undefined;
    return () => clearTimeout(timer);
  }, [notice]);
  useEffect(() => void (document.title = `${title} · ${snapshot?.home ?? 'PlumpOS'}`), [title, snapshot?.home]);
  const noticeBox = <NoticeBox notice={notice} onClose={() => setNotice(undefined)} />;
  return (
    <>
      <Header current={title} feed={feed} />
      <main class={problem === undefined ? undefined : 'stale'}>
        <h1 class="unseen">{title}</h1>
        {problem !== undefined && <StaleWarning {...feed} />}
        {snapshot && <View snapshot={snapshot} actions={actions} />}
        {snapshot && dialog !== undefined ? (
          <Dialog onClose={() => setDialog(undefined)}>
            {dialog === 'start' ? (
              <StartDialog snapshot={snapshot} actions={actions} />
            ) : dialog === 'power' ? (
              <PowerDialog snapshot={snapshot} actions={actions} />
            ) : (
              <JobDialog key={dialog} pid={dialog} snapshot={snapshot} actions={actions} />
            )}
            {noticeBox}
          </Dialog>
        ) : (
          noticeBox
        )}
      </main>
    </>
  );
}

/** The fragment of the address names the view. A new token can be pasted into an open tab. */
function useView(): (typeof VIEWS)[number] {
  const [hash, setHash] = useState(location.hash);
  useLayoutEffect(
    () => addEventListener('hashchange', () => (takeToken() ? location.reload() : setHash(location.hash))),
    [],
  );
  return VIEWS.find(({ name }) => hash.split('/')[0] === `#${name}`) ?? VIEWS[0];
}

function Header({ current, feed: { snapshot, problem } }: { readonly current: string; readonly feed: FeedState }) {
  const isLive = snapshot !== undefined && problem === undefined;
  return (
    <header class="top">
      <div class="brand">
        <img src="icon.svg" alt="" width="28" height="28" />
        <strong>PlumpOS</strong>
        {snapshot?.isDemo === false && <span class="muted who">{`${snapshot.user} on ${snapshot.home}`}</span>}
        {snapshot?.isDemo && <span class="tag">simulated cluster</span>}
        {snapshot?.refusals.change !== undefined && <span class="tag">read-only</span>}
      </div>
      <nav aria-label="Views">
        {VIEWS.map(({ name, title }) => (
          <a key={name} href={`#${name}`} aria-current={title === current ? 'page' : undefined}>
            {title}
          </a>
        ))}
      </nav>
      <div class="connection">
        <span class={`lamp ${isLive ? 'alive' : 'suspect'}`} />
        <span>{isLive ? 'Live' : snapshot ? 'Stale' : 'Connecting'}</span>
        {snapshot && <time class="muted">{clockText(snapshot.time)}</time>}
        <ThemeButton />
      </div>
    </header>
  );
}

/** Switches between light and dark. Until it is used, the page follows the system. */
function ThemeButton() {
  const [theme, setTheme] = useState(localStorage.getItem(THEME_KEY));
  useLayoutEffect(() => void (document.documentElement.style.colorScheme = theme ?? ''), [theme]);
  const toggle = () => {
    const isDark = theme === null ? matchMedia('(prefers-color-scheme: dark)').matches : theme === 'dark';
    localStorage.setItem(THEME_KEY, isDark ? 'light' : 'dark');
    setTheme(isDark ? 'light' : 'dark');
  };
  return (
    <button type="button" class="icon" aria-label="Switch between light and dark" onClick={toggle}>
      <span class="half-moon" />
    </button>
  );
}

function StaleWarning({ problem = '', snapshot, isRefused }: FeedState) {
  return (
    <p class="warning sticky" role="alert">
      <strong>{snapshot ? `This is the state of ${clockText(snapshot.time)}.` : 'There is no data.'}</strong>{' '}
      {sentence(problem)} {!isRefused && 'The page reconnects by itself.'}
    </p>
  );
}

/** The live region is always present, so that screen readers announce what appears in it. */
function NoticeBox({ notice, onClose }: { readonly notice: Notice | undefined; readonly onClose: () => void }) {
  return (
    <div class={`notice ${notice?.kind ?? 'none'}`}>
      <p role="status">{notice?.text}</p>
      {notice && (
        <button type="button" class="icon" aria-label="Dismiss" onClick={onClose}>
          ×
        </button>
      )}
    </div>
  );
}

/** A modal panel. The browser traps the focus in it, closes it on Escape, and then returns the focus. */
function Dialog({ children, onClose }: { readonly children: ComponentChildren; readonly onClose: () => void }) {
  const dialog = useRef<HTMLDialogElement>(null);
  useLayoutEffect(() => dialog.current?.showModal(), []);
  const close = () => dialog.current?.close();
  return (
    <dialog
      ref={dialog}
      aria-labelledby="dialog-title"
      onClose={onClose}
      onMouseDown={({ target }) => target === dialog.current && close()}
    >
      <div class="sheet">
        <button type="button" class="icon close" aria-label="Close" onClick={close}>
          ×
        </button>
        {children}
      </div>
    </dialog>
  );
}
