// The page's entry point: applies the theme before the first paint, renders the app and connects to the console.

import { render } from 'preact';
import 'uplot/dist/uPlot.min.css';
import '../style.css';
import { Announcer } from './announcer.tsx';
import { App } from './app.tsx';
import { adoptExampleStyle } from './components/examples.tsx';
import { keepScrollersFocusable } from './components/scrollers.ts';
import { connect } from './state/socket.ts';
import { startTheme } from './state/theme.ts';

startTheme();
adoptExampleStyle();
const container = document.getElementById('app');
if (container !== null) {
  // Removes the loading message of index.html.
  container.replaceChildren();
  render(
    <>
      <App />
      <Announcer />
    </>,
    container,
  );
  keepScrollersFocusable(container);
}
connect();
