'use strict';
document.body.className = isLive ? 'live' : 'run';
if (isLive) {
  new LiveView().start();
} else {
  startDiagram();
  new Player().start();
}
