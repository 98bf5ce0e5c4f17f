// Draws the nodes' logs as a table: a row for each node, a column for each index.
'use strict';

class LogTable {
  static FIGURES = [['last', 'appended'], ['durable', 'durable'], ['commit', 'committed'], ['applied', 'applied']];

  /// `figures` are the fields of a log that stand behind its entries, with their headings.
  constructor(table, figures = LogTable.FIGURES) {
    Object.assign(this, {table, figures});
  }

  /// logs: [{id, isGone, start, last, durable, commit, applied, terms}]. Unknown indices are null.
  /// `terms` is [[first index, term], ...].
  /// `labels` has a value, or C for a configuration, by "index/term". `lost` is the {index, term} of a lost write.
  show(logs, {labels, lost} = {}) {
    Object.assign(this, {labels, lost});
    const columns = this.chooseColumns(logs.filter(log => log.last !== null));
    const heading = (className, words) => element('th', className, element('span', '', words));
    const head = element('tr', '', heading('', 'index'),
        ...columns.map(i => i === null ? heading('gap', '\u2026') : i === lost?.index ? heading('index lost', 'lost')
                                       : heading(i > 999 ? 'index long' : 'index', i)),
        element('td', 'room'), ...this.figures.map(([, words]) => heading('figure', words)));
    refresh(this.table, [element('thead', '', head), element('tbody', '', ...logs.map(log => this.drawRow(log, columns)))]);
  }

  /// Returns the indices that fit, with null for a gap. Those where a log's state or term changes come first.
  chooseColumns(logs) {
    const end = Math.max(this.lost?.index ?? 0, ...logs.map(log => log.last));
    const figures = innerWidth <= 560 ? 4 * Math.max(22, 6 + 7 * String(end).length) : 4 * Math.max(62, 9 + 8 * String(end).length);
    const room = (this.table.parentElement.clientWidth - (this.labels ? 66 : 54) - figures) / 24; // Values are wider than numbers.
    const edges = ['last', 'commit', 'durable', 'applied'].flatMap(name => logs.map(log => log[name]));
    const turns = logs.flatMap(log => (log.terms ?? []).slice(-2).map(([first]) => first));
    const newest = Array.from({length: Math.max(0, Math.ceil(room))}, (_, i) => end - i);
    const withGaps = indices => [...indices].sort((a, b) => a - b)
        .flatMap((index, i, all) => index === (all[i - 1] ?? 0) + 1 ? [index] : [null, index]);
    const chosen = new Set();
    for (const index of [end, ...edges, ...edges.map(i => i + 1), ...turns, ...turns.map(i => i - 1), ...newest]) {
      if (!(index >= 1 && index <= end) || chosen.has(index)) continue;
      const width = withGaps([...chosen, index]).reduce((sum, i) => sum + (i === null ? 0.6 : 1), 0);
      if (width <= Math.max(room, 4)) chosen.add(index);
    }
    return withGaps(chosen);
  }

  drawRow(log, columns) {
    const row = element('tr', log.isGone ? 'gone' : '', element('th', '', 'node ' + log.id),
        ...columns.map(index => element('td', index === this.lost?.index ? 'lost' : '', index === null || index > log.last ? '' : this.drawEntry(log, index))),
        element('td', 'room'), ...this.figures.map(([name]) => element('td', 'figure', log[name] ?? '\u2013')));
    row.dataset.node = log.id;
    return row;
  }

  drawEntry(log, index) {
    const state = index <= log.start ? 'snapshot' : index <= log.applied ? 'applied' : index <= log.commit ? 'committed'
                : index <= log.durable ? 'durable' : 'appended';
    const term = state === 'snapshot' ? 0 : log.terms?.[countBefore(log.terms, ([first]) => first <= index) - 1]?.[1];
    const entry = element('span', 'entry ' + state + (term > 99 ? ' long' : ''), term || '');
    entry.title = `entry ${index}${term ? ' of term ' + term : ''}: ${state === 'snapshot' ? 'in a snapshot' : state}`;
    const label = this.labels?.[index + '/' + term];
    if (label) {
      entry.dataset.label = label;
      entry.title += label === 'C' ? ', a configuration' : ', writes ' + label;
    }
    entry.classList.toggle('lost', index === this.lost?.index && term === this.lost.term);
    return inTermColour(entry, term);
  }
}
