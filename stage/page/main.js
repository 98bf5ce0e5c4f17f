'use strict';
const token = $('token').textContent;
document.body.className = token ? 'play' : isLive ? 'live' : 'run';
if (token) {
  new Play(token).start();
} else if (isLive) {
  new LiveView().start();
} else {
  startDiagram();
  new Player().start();
}
