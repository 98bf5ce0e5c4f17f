R"html(<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta name="color-scheme" content="light dark">
<meta http-equiv="Content-Security-Policy"
      content="default-src 'none'; style-src 'unsafe-inline'; script-src 'unsafe-inline'">
<title>A run on the stage</title>
<style>
  :root {
    --paper: #ffffff; --ink: #1c2128; --faint: #5f6873; --rule: #d5dae0; --panel: #f5f7f9; --alarm: #c4102b;
    --alarm-paper: #fdecee; --accent: #0b62c4; --gone: #eef0f3;
  }
  @media (prefers-color-scheme: dark) {
    :root {
      --paper: #14171c; --ink: #e4e8ee; --faint: #98a2af; --rule: #343b45; --panel: #1c2128; --alarm: #ff6b7d;
      --alarm-paper: #3a1a20; --accent: #6cb0ff; --gone: #1b1f25;
    }
  }
  * { box-sizing: border-box; }
  html, body { height: 100%; margin: 0; }
  body {
    display: grid; grid-template: "top top" auto "tools tools" auto "run side" 1fr / 1fr 310px;
    background: var(--paper); color: var(--ink); font: 14px/1.4 system-ui, sans-serif;
  }
  #top { grid-area: top; padding: 10px 16px 6px; }
  h1 { display: inline; font-size: 17px; margin: 0 12px 0 0; }
  #heading { display: inline; color: var(--faint); white-space: pre-wrap; }
  #broken {
    display: flex; gap: 12px; align-items: center; margin-top: 8px; padding: 8px 12px; border-radius: 6px;
    border: 2px solid var(--alarm); background: var(--alarm-paper); overflow-wrap: anywhere;
  }
  #broken[hidden] { display: none; }
  #broken b { color: var(--alarm); white-space: nowrap; }
  #broken span { flex: 1; }
  #tools {
    grid-area: tools; display: flex; flex-wrap: wrap; gap: 6px 14px; align-items: center; padding: 6px 16px;
    border-block: 1px solid var(--rule); background: var(--panel);
  }
  #tools > div { display: flex; flex-wrap: wrap; gap: 4px; align-items: center; }
  #tools label, .word { color: var(--faint); font-size: 12px; }
  button, input {
    font: inherit; font-size: 13px; color: var(--ink); background: var(--paper); border: 1px solid var(--rule);
    border-radius: 5px; padding: 2px 9px;
  }
  button { cursor: pointer; }
  button:hover { border-color: var(--accent); }
  button[aria-pressed="true"] { background: var(--accent); border-color: var(--accent); color: var(--paper); }
  button[aria-pressed="false"] { color: var(--faint); }
  :focus-visible { outline: 2px solid var(--accent); outline-offset: 1px; }
  #run { grid-area: run; position: relative; min-width: 0; min-height: 0; display: flex; overflow: hidden; }
  #scroller { flex: 1; min-width: 0; overflow: auto scroll; position: relative; }
  #scroller:focus-visible { outline-offset: -2px; }
  #scroller canvas { position: sticky; top: 0; left: 0; display: block; }
  #tall { position: absolute; top: 0; left: 0; width: 1px; }
  #map { width: 62px; border-left: 1px solid var(--rule); cursor: pointer; flex: none; }
  #tip {
    position: absolute; z-index: 2; max-width: 420px; padding: 6px 9px; border-radius: 5px; pointer-events: none;
    background: var(--panel); border: 1px solid var(--rule); box-shadow: 0 3px 12px #0004; font-size: 13px;
    white-space: pre-wrap; overflow-wrap: anywhere;
  }
  #tip[hidden] { display: none; }
  #side { grid-area: side; overflow: auto; padding: 10px 14px; border-left: 1px solid var(--rule); font-size: 13px; }
  h2 { font-size: 12px; margin: 14px 0 5px; color: var(--faint); text-transform: uppercase; letter-spacing: .06em; }
  h2:first-child { margin-top: 0; }
  #chosen { min-height: 8.5em; white-space: pre-wrap; overflow-wrap: anywhere; }
  #chosen b, #tip b { display: block; }
  #leaders { max-height: 15em; overflow: auto; display: grid; gap: 2px; }
  #leaders button { display: flex; gap: 8px; align-items: center; text-align: left; border-color: transparent; padding: 1px 4px; }
  .swatch { width: 20px; height: 14px; border-radius: 3px; flex: none; }
  dl { display: grid; grid-template-columns: auto 1fr; gap: 3px 10px; margin: 0; align-items: center; }
  dt canvas { display: block; }
  dd { margin: 0; }
  kbd { border: 1px solid var(--rule); border-radius: 3px; padding: 0 4px; font: 12px ui-monospace, monospace; }
  @media (max-width: 900px) {
    body { grid-template: "top" auto "tools" auto "run" 1fr "side" 26vh / 1fr; }
    #side { border-left: 0; border-top: 1px solid var(--rule); }
  }
</style>
</head>
<body>
<header id="top">
  <h1></h1><div id="heading"></div>
  <div id="broken" role="alert" hidden><b></b><span></span><button type="button">Go there</button></div>
</header>
<div id="tools" role="toolbar" aria-label="What is shown, and how">
  <div id="filters" role="group" aria-label="Show or hide"><span class="word">Show</span></div>
  <div role="group" aria-label="Time">
    <span class="word">Time</span>
    <button type="button" id="by-order" title="One row for each thing that happens; gaps in time are shortened">row by row</button>
    <button type="button" id="by-scale" title="Equal spans of time are equally long">to scale</button>
    <button type="button" id="closer" aria-label="Zoom in" title="Zoom in (+)">+</button>
    <button type="button" id="farther" aria-label="Zoom out" title="Zoom out (-)">&minus;</button>
  </div>
  <div role="search">
    <label for="find">Find</label>
    <input id="find" type="search" size="16" placeholder="words" autocomplete="off">
    <span id="found" class="word" aria-live="polite"></span>
  </div>
</div>
<main id="run">
  <div id="scroller" tabindex="0" role="application" aria-describedby="chosen"
       aria-label="Space-time diagram. Arrow keys go from event to event."><div id="tall"></div><canvas></canvas></div>
  <canvas id="map" aria-hidden="true" title="The whole run"></canvas>
  <div id="tip" hidden></div>
</main>
<aside id="side" aria-label="Words and legend">
  <h2>Chosen</h2>
  <div id="chosen" aria-live="polite">Point at something, click it, or go through the events with the arrow keys.</div>
  <h2>Terms and their leaders</h2>
  <div id="leaders"></div>
  <h2>Signs</h2>
  <dl id="signs"></dl>
  <h2>Keys</h2>
  <dl>
    <dt><kbd>&darr;</kbd> <kbd>&uarr;</kbd></dt><dd>next, previous event</dd>
    <dt><kbd>+</kbd> <kbd>-</kbd></dt><dd>zoom time</dd>
    <dt><kbd>b</kbd></dt><dd>the broken promise</dd>
    <dt><kbd>h</kbd></dt><dd>heartbeats</dd>
    <dt><kbd>t</kbd></dt><dd>rows or scale</dd>
    <dt><kbd>/</kbd></dt><dd>find; Enter for the next one</dd>
    <dt><kbd>Esc</kbd></dt><dd>choose nothing</dd>
  </dl>
</aside>
<noscript>This page draws itself with a script, which the browser does not run.</noscript>
<script type="application/json" id="events">)html"
