// The style sheet of the stress report, in the colours of `plumpos web`.
import { markup } from './markup.ts';

export const REPORT_STYLE = markup`
:root { --page: #f2f2f7; --panel: #fff; --line: #dcdce8; --text: #1b1c29; --muted: #5b5f75; --accent: #5642d6;
  --good: #0b7a56; --bad: #c4283c; color-scheme: light dark; font: 15px/1.45 Inter, system-ui, sans-serif; }
@media screen and (prefers-color-scheme: dark) {
  :root { --page: #0e0f16; --panel: #181a25; --line: #2e3245; --text: #eceef6; --muted: #a0a6bd; --accent: #a79cff;
    --good: #2fcf9b; --bad: #ff8490; }
}
* { box-sizing: border-box; }
body { max-width: 72rem; margin: 0 auto; padding: 1.5rem 1rem 3rem; background: var(--page); color: var(--text);
  overflow-wrap: anywhere; }
h1 { margin: 0; font-size: 1.5rem; }
h2 { margin: 2rem 0 0.5rem; font-size: 1.15rem; }
h3 { margin: 0; font-size: 1rem; }
p { margin: 0 0 0.7rem; }
h1 + p, h2 + p, figure p, th, .when, footer { color: var(--muted); }
footer { margin-top: 2rem; font-size: 0.87rem; }
.panel { margin: 0; padding: 0.8rem 1rem; border: 1px solid var(--line); border-radius: 0.7rem; background: var(--panel);
  break-inside: avoid; }
.verdict { --state: var(--bad); border-left: 0.4rem solid var(--state); }
.verdict.passed { --state: var(--good); }
.verdict strong { display: block; color: var(--state); font-size: 1.3rem; }
.charts { display: grid; grid-template-columns: repeat(auto-fill, minmax(min(19rem, 100%), 1fr)); gap: 0.8rem; }
figure { display: flex; flex-direction: column; }
figure p { margin: 0; font-size: 0.87rem; }
figcaption { flex: 1; }
svg { width: 100%; max-width: 26rem; margin: 0.4rem 0; font-size: 11px; fill: var(--muted); }
svg .grid { stroke: var(--line); }
svg polyline { fill: none; stroke: var(--accent); stroke-width: 2; }
svg .ideal { stroke: var(--muted); stroke-width: 1.2; stroke-dasharray: 4 3; }
svg circle { fill: var(--accent); }
svg .value { fill: var(--text); font-weight: 600; paint-order: stroke; stroke: var(--panel); stroke-width: 3; }
ul { margin: 0; padding: 0; list-style: none; }
li + li { margin-top: 0.6rem; padding-top: 0.6rem; border-top: 1px solid var(--line); }
li code { display: block; font: 0.87rem/1.45 ui-monospace, Menlo, Consolas, monospace; white-space: pre-wrap; }
table { width: 100%; border-collapse: collapse; font-variant-numeric: tabular-nums; }
th, td { padding: 0.35rem 1rem 0.35rem 0; text-align: left; vertical-align: top; }
th { font-size: 0.87rem; font-weight: 500; white-space: nowrap; }
td:first-child { font-weight: 600; }
tbody tr { border-top: 1px solid var(--line); }
@media (max-width: 46rem) {
  thead { display: none; }
  tbody tr { display: flex; flex-wrap: wrap; gap: 0.3rem 0.6rem; padding: 0.6rem 0; }
  tbody tr:first-child { padding-top: 0; border: 0; }
  td { min-width: calc((100% - 1.3rem) / 3); padding: 0; }
  td:first-child { width: 100%; }
  td + td::before { display: block; color: var(--muted); font-size: 0.8rem; content: attr(data-title); }
}
`;
