// Draws nodes in a ring, the two directions of each link, and messages on their way.
'use strict';

class ClusterMap {
  static BOX = {width: 104, height: 46};

  constructor(svg) {
    this.svg = svg;
    this.places = new Map();
    [this.links, this.messages, this.nodes] = [shape('g', {}), shape('g', {}), shape('g', {})];
    this.client = shape('g', {class: 'client'});
    svg.append(this.client, this.links, this.messages, this.nodes);
  }

  /// nodes: [{id, role, term, trouble, timer from 0 to 1}]. linkOf(from, to) returns {isDown, isUnknown, label}.
  show(nodes, linkOf) {
    this.place(nodes.map(node => node.id));
    refresh(this.nodes, nodes.map(node => this.drawNode(node)));
    refresh(this.links, nodes.flatMap(from => nodes.filter(to => to !== from)
        .map(to => this.drawLink(from.id, to.id, linkOf(from.id, to.id)))));
  }

  /// messages: [{from, to, progress from 0 to 1, term, letter, isReply, id}]
  showMessages(messages) {
    const known = messages.filter(m => m.from !== m.to && this.places.has(m.from) && this.places.has(m.to));
    this.messages.replaceChildren(...known.map(m => inTermColour(
        shape('g', {class: m.isReply ? 'message reply' : 'message', 'data-message': m.id ?? '',
                    transform: `translate(${this.along(m.from, m.to, m.progress)})`},
              shape('circle', {r: m.letter ? 7.5 : 3}), shape('text', {}, m.letter ?? '')), m.term)));
  }

  /// Draws the client in the top left corner, after `show`. request: {node, words, result}, or undefined.
  showClient(request) {
    const view = this.svg.viewBox.baseVal, {width, height} = ClusterMap.BOX, node = this.places.get(request?.node);
    if (this.places.size <= 2) Object.assign(view, {y: view.y - height, height: view.height + height}); // No corner is free.
    const x = view.x + width / 2 + 2, y = view.y + height / 2 + 2;
    refresh(this.client, [shape('path', {d: node ? `M${x} ${y} L${node}` : ''}),
                          shape('rect', {x: x - width / 2, y: y - height / 2, width, height}),
                          ...(request ? ['client', request.words, request.result] : ['', 'client', ''])
                              .map((words, i) => shape('text', {x, y: y + 14 * (i - 1)}, words))]);
  }

  place(ids) {
    const height = Math.max(112, 23 * ids.length), width = 1.45 * height, {BOX} = ClusterMap;
    const turn = ids.length === 2 ? -0.25 : 0;
    this.places = new Map(ids.map((id, i) => {
      const angle = 2 * Math.PI * (i / ids.length + turn);
      return [id, ids.length === 1 ? [0, 0] : [width * Math.sin(angle), -height * Math.cos(angle)]];
    }));
    const levels = [0, ...[...this.places.values()].map(([, level]) => level)];
    const top = Math.min(...levels) - BOX.height / 2 - 20, bottom = Math.max(...levels) + BOX.height / 2 + 20;
    const half = width + BOX.width / 2 + 2;
    this.svg.setAttribute('viewBox', [-half, top, 2 * half, bottom - top].join(' '));
  }

  /// Returns a point on the way between two boxes. Each direction keeps to its right, by `aside`.
  along(from, to, progress, aside = 7) {
    const [x1, y1] = this.places.get(from), [x2, y2] = this.places.get(to), {BOX} = ClusterMap;
    const length = Math.hypot(x2 - x1, y2 - y1), dx = (x2 - x1) / length, dy = (y2 - y1) / length;
    const margin = Math.min(BOX.width / 2 / Math.abs(dx), BOX.height / 2 / Math.abs(dy)) + 6;
    const way = margin + progress * (length - 2 * margin);
    return [x1 + dx * way - dy * aside, y1 + dy * way + dx * aside].map(n => n.toFixed(1));
  }

  drawNode({id, role, term, trouble, timer}) {
    const {width, height} = ClusterMap.BOX, [left, level] = this.places.get(id);
    const look = role === 'leader' ? 'leader' : role.endsWith('candidate') ? 'electing'
               : role === 'down' || role === 'unreachable' ? 'gone' : 'following';
    const name = shape('text', {y: -9}, shape('tspan', {class: 'name'}, 'node ' + id),
                       term === null ? '' : ' t' + term);
    const made = shape('g', {class: 'node ' + look, 'data-node': id, transform: `translate(${left} ${level})`, role: 'img',
                             'aria-label': `node ${id}: ${role}` + (term === null ? '' : ` in term ${term}`)},
                       shape('rect', {x: -width / 2, y: -height / 2, width, height, rx: 9}), name,
                       shape('text', {class: 'role', y: 10}, (look === 'leader' ? '\u2605 ' : '') + role));
    if (timer) made.append(shape('path', {class: 'timer', d: `M${8 - width / 2} ${height / 2 - 4} h${(timer * (width - 16)).toFixed(1)}`}));
    if (trouble) made.append(shape('text', {class: 'trouble', y: (level < -1 ? -1 : 1) * (height / 2 + 10)}, '! ' + trouble));
    return inTermColour(made, term);
  }

  drawLink(from, to, {isDown, isUnknown, label}) {
    const at = (progress, aside) => this.along(from, to, progress, aside);
    const [[x1, y1], [x2, y2]] = [at(0), at(1)], head = 1 - 7 / Math.hypot(x2 - x1, y2 - y1);
    const [left, level] = isDown ? at(0.7) : at(0.5, 21);
    return shape('g', {class: isDown ? 'link down' : isUnknown ? 'link unknown' : 'link', 'data-link': from + '-' + to},
                 shape('path', {d: `M${at(0)} L${at(1)} M${at(head, 4)} L${at(1)} L${at(head, 10)}`}),
                 shape('line', {x1, y1, x2, y2}), // Wide and invisible, for clicks.
                 shape('text', {x: left, y: level}, isDown ? '\u2715' : label ?? ''));
  }
}
