'use strict';
const token = $('token').textContent, exported = JSON.parse($('exported').textContent || 'null');
document.body.className = token || exported ? 'play' : isLive ? 'live' : 'run';
if (token || exported) {
  new Play(token, exported).start();
} else if (isLive) {
  new LiveView().start();
} else {
  startDiagram();
  new Player().start();
}
