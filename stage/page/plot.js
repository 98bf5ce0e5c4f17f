// Draws one value over the last two minutes.
'use strict';

class Plot {
  static SPAN_MS = 120e3;

  /// `inWords` formats a value.
  constructor(parent, title, inWords) {
    this.inWords = inWords;
    this.points = [];
    this.value = element('output', '');
    this.value.setAttribute('aria-live', 'off');
    this.scale = element('span', 'word');
    this.line = shape('path', {});
    parent.append(element('figure', '', element('h2', '', title), element('figcaption', '', this.value, this.scale),
                          shape('svg', {viewBox: '0 -3 1000 106', preserveAspectRatio: 'none', 'aria-hidden': true}, this.line)));
  }

  /// Adds a value at a time in milliseconds. Null leaves a gap.
  add(time, value) {
    this.points = [...this.points.filter(point => point.time > time - Plot.SPAN_MS), {time, value}];
    const peak = Math.max(0, ...this.points.map(point => point.value ?? 0));
    const span = Math.max(10e3, time - this.points[0].time);
    this.value.textContent = value === null ? '\u2013' : this.inWords(value);
    this.scale.textContent = `${peak > 0 ? 'peak ' + this.inWords(peak) + ', ' : ''}last ${Math.round(span / 1000)} s`;
    this.line.setAttribute('d', this.points.map((point, i) => {
      if (point.value === null) return '';
      const at = (1000 - 1000 * (time - point.time) / span).toFixed(1) + ' ' + (100 - 100 * point.value / (peak || 1)).toFixed(1);
      return (this.points[i - 1]?.value ?? null) === null ? `M${at}h0` : `L${at}`;
    }).join(''));
  }
}
