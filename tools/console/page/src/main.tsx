// The page's entry point: applies the theme before the first paint, renders the app and connects to the console.

import { render } from 'preact';
import 'uplot/dist/uPlot.min.css';
import '../style.css';
import { Announcer } from './announcer.tsx';
import { App } from './app.tsx';
import { keepScrollersInReach } from './scrollers.ts';
import { connect } from './socket.ts';
import { startTheme } from './theme.ts';

startTheme();
const place = document.getElementById('app');
if (place !== null) {
  // Removes the loading message of index.html.
  place.replaceChildren();
  render(
    <>
      <App />
      <Announcer />
    </>,
    place,
  );
  keepScrollersInReach(place);
}
connect();
