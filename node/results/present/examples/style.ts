// The style sheet of examples. It uses only the color variables that both the HTML report and the console define. It has
// no quotes, ampersands or angle brackets, because the report escapes it like any other text.

export const EXAMPLE_STYLE = `
button.ex-link, .ex-list button { all: unset; box-sizing: border-box; cursor: pointer; }
button.ex-link { min-width: 24px; margin-block: -3px; line-height: 24px; text-decoration: underline dotted; text-underline-offset: 3px; }
button.ex-link:hover { text-decoration-style: solid; }
:is(button.ex-link, .ex-list button):focus-visible { outline: 2px solid var(--accent); }
.ex-list button {
  display: grid; grid-template-columns: 72px 2fr 1fr 3fr 80px; align-items: center; gap: 12px; width: 100%; padding: 6px 0;
  border-top: 1px solid var(--border); font-size: 13px;
}
.ex-list button:hover, summary.ex-row:hover { background: var(--bg); }
.ex-badge {
  flex: none; padding: 2px 8px; background: var(--soft); border-radius: 10px; font-size: 12px; font-weight: 600;
  text-align: center; white-space: nowrap;
}
.ex-clip { display: block; overflow: hidden; text-overflow: ellipsis; white-space: nowrap; }
.ex-spoken { position: absolute; clip-path: inset(50%); }
.ex-panel {
  inset: 0 0 0 auto; width: min(920px, 100%); height: 100%; margin: 0; padding: 0 20px 20px; border: solid var(--border); border-width: 0 1px;
  background: var(--card); color: var(--text); font-size: 13px; overflow-wrap: anywhere; overscroll-behavior: contain;
}
.ex-panel, .ex-list { container-type: inline-size; }
.ex-panel::backdrop { background: #0006; }
@media (min-width: 1000px) {
  .ex-panel:has(~ .ex-of-healthy:popover-open) { width: 50%; }
  .ex-panel:popover-open ~ .ex-of-healthy { inset: 0 auto 0 0; width: 50%; }
  .ex-panel:popover-open ~ .ex-of-healthy::backdrop { background: none; }
}
.ex-title { position: sticky; top: 0; z-index: 1; display: flex; align-items: center; gap: 10px; padding: 14px 0; background: var(--card); }
.ex-title h3 { flex: 1; max-height: 3lh; margin: 0; overflow: hidden; color: inherit; font-size: 17px; }
.ex-title h3 span { font-weight: 400; }
.ex-panel h4 { margin: 20px 0 6px; font-size: 13px; }
.ex-panel p { margin: 6px 0; }
.ex-panel details { margin: 0; }
:where(.ex-panel) summary { padding: 0; color: inherit; }
:is(.ex-panel, .ex-list) summary { min-height: 24px; cursor: pointer; }
.ex-example { padding: 10px 0; border-top: 1px solid var(--border); }
.ex-panel dl { display: grid; grid-template-columns: max-content minmax(0, 1fr); gap: 4px 16px; margin: 12px 0; }
.ex-panel dd { display: flex; flex-wrap: wrap; align-items: baseline; gap: 2px 8px; margin: 0; }
.ex-copy { padding: 1px 5px; background: var(--calm-soft); border-radius: 4px; user-select: all; -webkit-user-select: all; }
.ex-actions, .ex-legend { display: flex; flex-wrap: wrap; gap: 6px 10px; }
.ex-panel :is(a, button) {
  height: auto; min-height: 24px; padding: 4px 10px; border: 1px solid var(--border); border-radius: 6px; background: none;
  color: var(--accent-text, var(--accent)); font: inherit; text-decoration: none; cursor: pointer;
}
.ex-ladder, .ex-waterfall, .ex-log { border: 1px solid var(--border); border-radius: 8px; overflow: hidden; }
.ex-log div { padding: 3px 10px 3px 4ch; text-indent: -2ch; white-space: pre-wrap; }
.ex-ladder, .ex-waterfall, .ex-log, .ex-copy { font: 12px/1.5 ui-monospace, Menlo, Consolas, monospace; }
.ex-row { display: grid; align-items: center; gap: 0 12px; padding: 0 10px; }
.ex-row:focus-visible { outline-offset: -2px; }
.ex-row.ex-head { padding-block: 6px; background: var(--bg); color: var(--dim); }
.ex-time { text-align: right; white-space: nowrap; }
.ex-message { margin: 6px 10px; padding: 8px 12px; background: var(--bg); border: 1px solid var(--border); border-radius: 6px; white-space: pre-wrap; }
.ex-body { margin-top: 1lh; }
.ex-event { padding: 4px 0; }
.ex-event span { display: inline-block; border-radius: 4px; background: var(--card); }
.ex-event .ex-failure { padding: 2px 8px; background: var(--bad-soft); }
.ex-ladder .ex-row { grid-template-columns: 9ch minmax(0, 1fr) 9ch; }
.ex-peers { display: flex; justify-content: space-between; gap: 12px; color: var(--text); }
.ex-peers :last-child { text-align: right; }
.ex-lanes, .ex-ladder .ex-event {
  margin: 0 8%; border-right: 1px solid var(--dim); text-align: center;
  background: linear-gradient(to right, var(--dim) 1px, transparent 0) 0 0 / calc(100% / var(--lanes));
}
.ex-ladder .ex-event { padding: 5px 12px; }
.ex-lanes { padding: 4px 0 2px; }
.ex-arrow {
  position: relative; display: block; padding: 0 12px 7px; font-weight: 600;
  background: linear-gradient(currentColor 0 0) left 4px bottom 4px / calc(100% - 8px) 2px no-repeat, var(--head) / 11px 10px no-repeat;
}
.ex-arrow .ex-clip { max-height: 3lh; white-space: normal; width: fit-content; max-width: 100%; margin: auto; padding: 0 4px; background: var(--card); }
.ex-sent { --head: conic-gradient(from 245deg at right, currentColor 50deg, transparent 0) right bottom; }
.ex-received { --head: conic-gradient(from 65deg at left, currentColor 50deg, transparent 0) left bottom; }
.ex-waterfall .ex-row { grid-template-columns: 9ch minmax(0, 4fr) 6ch 8ch 8ch minmax(0, 5fr); }
.ex-waterfall details { border-top: 1px solid var(--border); }
.ex-waterfall .ex-event { grid-column: 2 / -1; }
.ex-waterfall .ex-legend { margin-inline: 10px; }
.ex-scale { display: flex; justify-content: space-between; }
.ex-track { padding: 8px 0; background: linear-gradient(to right, var(--border) 1px, transparent 0) 0 0 / 25%; }
.ex-bar { display: flex; min-width: 3px; height: 12px; border-radius: 2px; overflow: hidden; }
.ex-bar:empty, .ex-panel i { background: currentColor; }
.ex-legend i { display: inline-block; width: 9px; height: 9px; margin-right: 5px; border-radius: 2px; }
.ex-charts { display: grid; grid-template-columns: repeat(auto-fit, minmax(220px, 1fr)); gap: 0 12px; }
.ex-charts svg { display: block; width: calc(100% - 72px); height: 84px; margin: 12px 0 24px 54px; overflow: visible; }
.ex-charts line { stroke: currentColor; stroke-width: 1.5; }
.ex-charts .ex-rule { stroke: var(--border); stroke-width: 1; }
.ex-charts circle { fill: currentColor; }
.ex-charts text { fill: var(--dim); font-size: 11px; }
.ex-grid { overflow-x: auto; }
.ex-grid table { width: auto; border-collapse: separate; border-spacing: 2px; }
.ex-panel .ex-grid tr :is(th, td) { min-width: 48px; padding: 5px 8px; border: 0; border-radius: 4px; text-align: center; white-space: nowrap; }
.ex-panel .ex-grid tr th:first-child { padding-left: 0; overflow: hidden; text-align: left; }
.ex-grid td { background: var(--soft); }
.ex-panel :is(img, audio) { display: block; max-width: 100%; border-radius: 6px; }
.ex-dim, .ex-time, .ex-legend, .ex-panel dt { color: var(--dim); --soft: var(--calm-soft); }
.ex-good { color: var(--good); --soft: var(--good-soft); }
.ex-warn { color: var(--warn); --soft: var(--warn-soft); }
.ex-bad, .ex-failure, .ex-missing { color: var(--bad); --soft: var(--bad-soft); }
.ex-request, .ex-audio { color: var(--accent-text, var(--accent)); }
.ex-queued { color: #9aa3af; } .ex-lookup, .ex-video { color: #1aa3a0; } .ex-connecting { color: #e58a3a; }
.ex-tls { color: #b070d8; } .ex-waiting { color: #5f78ea; } .ex-receiving { color: #56b8ec; }
@container (max-width: 560px) {
  .ex-wide { display: none; }
  .ex-list button { grid-template-columns: 72px 2fr 1fr; }
  .ex-row { gap: 0 8px; padding-inline: 4px; }
  .ex-ladder .ex-row { grid-template-columns: 8ch minmax(0, 1fr); }
  .ex-lanes, .ex-ladder .ex-event { margin: 0 4px; }
  .ex-waterfall .ex-row { grid-template-columns: 8ch minmax(0, 1fr) 6ch 8ch; padding-top: 4px; }
  .ex-track, .ex-scale { grid-column: 2 / -1; padding: 4px 0; }
}
`;
