// The style sheet of the HTML pages, which matches the console: system fonts, tabular numerals and one accent color.
// Red, amber and green only indicate a status. The dark theme follows the system setting, and print is always light.

import { html } from './html.ts';

export const STYLE = html`<style>
:root {
  color-scheme: light; --bg: #f6f7f9; --card: #ffffff; --border: #e2e5ea; --text: #171b22; --dim: #626b78; --accent: #3a50c4;
  --good: #156c3f; --warn: #8f5300; --bad: #c42b2b; --good-soft: #e3f4ea; --warn-soft: #fdf1dc; --bad-soft: #fce8e8; --calm-soft: #eceff3;
  --c0: #4059d8; --c1: #0f8b8d; --c2: #a05cc7; --c3: #d0661c; --c4: #b0567a; --c5: #7c8a98; --amber: #e0a800;
}
@media screen and (prefers-color-scheme: dark) { :root {
  color-scheme: dark; --bg: #0e1116; --card: #161a21; --border: #272d38; --text: #e6e9ef; --dim: #929cab; --accent: #93a5ff;
  --good: #4cc38a; --warn: #e5a43b; --bad: #f2706f; --good-soft: #14291f; --warn-soft: #2e2413; --bad-soft: #331b1d; --calm-soft: #222832;
  --c0: #7d92ff; --c1: #3fc1b8; --c2: #cb8cf0; --c3: #f0914d; --c4: #e08bb0; --c5: #8fa3b5;
} }
* { box-sizing: border-box; print-color-adjust: exact; }
body {
  max-width: 1200px; margin: 0 auto; padding: 16px 24px; background: var(--bg); color: var(--text); overflow-wrap: break-word;
  font: 14px/1.45 system-ui, -apple-system, "Segoe UI", Roboto, "Noto Sans", sans-serif; font-variant-numeric: tabular-nums;
}
header { display: flex; flex-wrap: wrap; align-items: baseline; gap: 0 16px; }
header > * { min-width: 0; }
header .note { flex-basis: 100%; margin: 0; }
h1 { margin: 0; font-size: 22px; }
h2 { margin: 0 0 12px; font-size: 18px; }
h3 { margin: 24px 0 4px; font-size: 14px; }
p, ul, dl, pre, details { margin: 8px 0; }
ul { padding-left: 20px; }
li + li { margin-top: 4px; }
dd { margin: 0; min-width: 0; }
a, summary, .brand { color: var(--accent); text-decoration: none; }
a:hover { text-decoration: underline; }
.brand { margin: 0; font-weight: 600; }
nav { display: flex; flex-wrap: wrap; gap: 4px 14px; margin: 12px 0; font-size: 12px; }
section { margin: 16px 0; padding: 20px; background: var(--card); border: 1px solid var(--border); border-radius: 10px; }
summary { padding: 4px 0; cursor: pointer; }
section:has(> .folded) { margin: 8px 0; padding-block: 6px; }
.folded > summary h2 { display: inline; font-size: 14px; }
.fact { display: flex; gap: 12px; margin: 4px 0; overflow-wrap: anywhere; }
.fact b { flex: 0 0 12ch; }
.banner .fact b { flex-basis: auto; }
code, pre { font: 12.5px/1.5 ui-monospace, Menlo, Consolas, monospace; }
pre { padding: 12px; background: var(--calm-soft); border-radius: 6px; white-space: pre-wrap; }
.note, dt, small, th, figcaption, .axis, .plot { color: var(--dim); font-weight: 400; }
.note { font-size: 13px; }
.good { color: var(--good); --soft: var(--good-soft); }
.warn { color: var(--warn); --soft: var(--warn-soft); }
.bad { color: var(--bad); --soft: var(--bad-soft); }
.calm { color: var(--dim); --soft: var(--calm-soft); }
.badge { padding: 2px 8px; background: var(--soft); border-radius: 10px; font-size: 12px; font-weight: 600; white-space: nowrap; }
.banner { margin: 12px 0; padding: 12px 16px; background: var(--soft); border-left: 4px solid; border-radius: 6px; }
#verdict > h2, #overview > h2 { position: absolute; clip-path: inset(50%); }
#verdict > h2 + .banner { margin-top: 0; }
#overview { padding-top: 8px; }
.banner .note { margin-bottom: 0; }
.banner > strong { font-size: 18px; overflow-wrap: anywhere; }
.banner > strong span { color: var(--text); }
.banner ul { margin: 4px 0; overflow-wrap: anywhere; }
.banner > div { color: var(--text); }
.tiles { display: grid; grid-template-columns: repeat(auto-fit, minmax(140px, 1fr)); gap: 8px; margin: 12px 0; }
.tiles > div { padding: 8px 12px; border: 1px solid var(--border); border-radius: 8px; }
.tiles dt, small { font-size: 12px; }
.tiles small { display: block; }
td code { overflow-wrap: anywhere; }
.tiles dd { font-size: 24px; font-weight: 600; line-height: 1.25; }
.target { margin: 4px 0; font-size: 16px; overflow-wrap: anywhere; }
.facts > div { display: grid; grid-template-columns: 180px minmax(0, 1fr); gap: 0 16px; padding: 4px 0; }
.scroll {
  margin: 8px 0; overflow-x: auto;
  background: linear-gradient(var(--card), var(--card)) right / 20px 100% no-repeat local,
    linear-gradient(to left, #8886, #8880) right / 12px 100% no-repeat;
}
table { width: 100%; border-collapse: collapse; font-size: 13px; }
th, td { max-width: 60ch; padding: 6px 16px 6px 0; text-align: left; vertical-align: baseline; }
th { font-size: 12px; vertical-align: bottom; }
td { border-top: 1px solid var(--border); }
tr > :last-child { padding-right: 0; }
.n { text-align: right; }
td.n { white-space: nowrap; }
.n:first-child { width: 1%; }
.prose { display: block; min-width: 22ch; }
.charts { display: grid; grid-template-columns: repeat(auto-fill, minmax(min(100%, 400px), 1fr)); gap: 0 24px; }
figure { min-width: 0; margin: 12px 0; }
.charts > figure { display: grid; grid-row: span 3; grid-template: subgrid / minmax(0, 1fr); }
figcaption { display: flex; flex-wrap: wrap; align-items: baseline; gap: 0 14px; font-size: 12px; overflow-wrap: anywhere; }
figcaption b { color: var(--text); font-size: 13px; font-weight: 600; }
.plot { position: relative; height: 176px; margin: 12px 20px 24px var(--gutter); font-size: 11px; }
.plot span { position: absolute; white-space: nowrap; }
.y span { right: calc(100% + 6px); transform: translateY(50%); }
.x span { top: calc(100% + 6px); transform: translateX(-50%); }
svg { display: block; width: 100%; height: 100%; overflow: visible; }
path { fill: none; stroke: currentColor; stroke-width: 1.5; stroke-linecap: round; stroke-linejoin: round; }
path { vector-effect: non-scaling-stroke; }
path.rule { stroke: var(--border); stroke-width: 1; }
path.dashed { stroke-dasharray: 4 5; }
path.mark { stroke-dasharray: 1 4; }
path.points { stroke-width: 7; }
path.alone { stroke-width: 3.5; }
path.area { fill: currentColor; stroke: none; opacity: .14; }
path.band { fill: currentColor; stroke-width: 1; fill-opacity: .11; stroke-opacity: .3; }
path.heat { fill: var(--c0); stroke: none; shape-rendering: crispEdges; }
.band.warn { color: var(--amber); }
.c0 { color: var(--c0); } .c1 { color: var(--c1); } .c2 { color: var(--c2); }
.c3 { color: var(--c3); } .c4 { color: var(--c4); } .c5 { color: var(--c5); }
.axis { margin: 0; font-size: 12px; text-align: center; }
i.line, i.dashed, i.band, i.points, i.mark, i.heat { display: inline-block; width: 14px; margin-right: 6px; vertical-align: middle; }
i.line { border-top: 2px solid; }
i.dashed { border-top: 2px dashed; }
i.band { height: 10px; background: currentColor; opacity: .3; }
i.points { width: 8px; height: 8px; background: currentColor; border-radius: 50%; }
i.mark { width: 0; height: 12px; border-left: 2px dotted; }
i.heat { width: 48px; height: 10px; background: linear-gradient(to right, var(--calm-soft), var(--c0)); }
.events { display: contents; }
.stack { position: relative; margin: 12px 0 24px; }
.stack figure { margin: 0; }
.stack .plot { height: 88px; margin: 9px 20px 24px 52px; }
.stack figure:not(:first-child) .events, .hover p { display: none; }
.hover { position: absolute; inset: 0 20px 0 52px; }
.hover div { position: absolute; inset: 0; outline: 0; cursor: crosshair; }
.hover p { position: absolute; inset: 0; margin: 0; pointer-events: none; }
.hover div:hover + p, .hover:not(:hover) div:focus + p { display: block; }
.hover p::before { position: absolute; inset: 24px auto 8px var(--at); border-left: 1px solid var(--dim); content: ""; }
.hover p > span {
  position: sticky; z-index: 1; top: 8px; display: grid; grid-template-columns: auto max-content; gap: 0 12px; width: max-content;
  max-width: min(100%, 360px); margin-left: var(--at); padding: 6px 10px; translate: calc(-1 * var(--at)); font-size: 12px;
  background: var(--card); border: 1px solid var(--border); border-radius: 6px; box-shadow: 0 2px 8px #0003; overflow-wrap: anywhere;
}
.hover small { grid-column: 1 / -1; }
.hover b { text-align: right; }
@media screen and (min-width: 900px) {
  .stack { display: flex; flex-direction: column; max-height: max(420px, 100vh - 370px); }
  #conversation ~ section .stack { max-height: max(420px, 100vh - 460px); }
  .stack figure { display: flex; flex: 0 1 200px; flex-direction: column; min-height: 0; }
  .stack .plot { flex: 1; height: 0; margin-bottom: 9px; }
  .stack figure:not(:last-of-type) .x { display: none; }
  .hover p > span { translate: 12px; }
  .hover .late > span { translate: calc(-100% - 12px); }
}
@media screen and (max-width: 600px) {
  body { padding: 16px 8px; }
  header, nav { padding: 0 12px; }
  section { padding: 16px 12px; }
  .facts > div { display: block; }
  .plot { height: 144px; }
  table { font-size: 12px; }
  th, td { padding-right: 10px; }
  td:not(.n) { min-width: 10ch; max-width: 50vw; }
}
@media print {
  body { padding: 0; background: none; font-size: 12px; }
  nav, .hover { display: none; }
  section { padding: 8px 0; border: 0; }
  h2, h3, summary { break-after: avoid; }
  figure, tr, .banner, .tiles { break-inside: avoid; }
  details::details-content { content-visibility: visible; }
  table, th, td code { font-size: 10px; }
  th, td { padding: 3px 8px 3px 0; }
  .scroll { overflow: visible; background: none; }
  .charts { grid-template-columns: 1fr 1fr; }
  .plot { height: 120px; font-size: 9px; }
}
</style>`;
