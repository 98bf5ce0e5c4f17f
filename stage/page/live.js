// The live view: polls the node's status, and shows it.
'use strict';

class LiveView {
  static POLL_MS = 500;
  static TIMEOUT_MS = 5000;
  static RATE_MS = 2000; // Other nodes' counters are up to a second old, so rates span two.
  static FLIGHT_MS = 700;
  static MOST_DOTS = 6; // For each direction and poll.

  constructor() {
    this.map = new ClusterMap($('cluster'));
    this.logs = new LogTable($('log-table'));
    const perSecond = rate => rounded(rate) + '/s';
    this.plots = {
      commands: new Plot($('plots'), 'Commands at this node', perSecond),
      entries: new Plot($('plots'), 'Committed entries', perSecond),
      latency: new Plot($('plots'), 'Mean commit latency', LiveView.spanInWords),
    };
    this.logRows = null; // Of the last reply.
    this.samples = []; // {time, status}, oldest first.
    this.dots = [];
    this.name = 'The node';
    this.repliedAt = null;
    this.others = new Map(); // The other members by id, each with the last HTTP address that it has reported.
  }

  static spanInWords(microseconds) {
    return Math.abs(microseconds) >= 999500 ? Number((microseconds / 1e6).toFixed(1)) + ' s'
                                            : Number((microseconds / 1e3).toPrecision(3)) + ' ms';
  }

  static bytesInWords(bytes) {
    const power = Math.min(4, Math.floor(Math.log2(Math.max(1, bytes)) / 10));
    return Number((bytes / 1024 ** power).toFixed(1)) + ' ' + ['B', 'KiB', 'MiB', 'GiB', 'TiB'][power];
  }

  static known(value, inWords) {
    return (value ?? null) === null ? '\u2013' : inWords(value);
  }

  start() {
    this.poll();
    addEventListener('resize', () => this.logRows && this.logs.show(this.logRows)); // A silent node sends no next reply.
    if (!matchMedia('(prefers-reduced-motion: reduce)').matches) this.animate();
  }

  async poll() {
    try {
      this.show(await this.fetchStatus());
    } catch (failure) {
      this.showSilence(failure.message);
    }
    setTimeout(() => this.poll(), LiveView.POLL_MS);
  }

  async fetchStatus() {
    const address = new URL('status', location.href);
    address.username = address.password = ''; // Fetch refuses them in a URL. The browser remembers the login.
    let reply, text;
    try {
      reply = await fetch(address, {cache: 'no-store', signal: AbortSignal.timeout(LiveView.TIMEOUT_MS)});
      text = await reply.text();
    } catch (failure) {
      throw new Error(failure instanceof TypeError ? 'The connection failed.' : 'The request timed out.');
    }
    if (!reply.ok) throw new Error(`HTTP ${reply.status}: ${text.slice(0, 300)}`);
    return JSON.parse(text);
  }

  /// Returns the `url` of a member's page, with the scheme of this one, or null. `onlyAt` is set if only that host can open it.
  /// A member that listens on all interfaces is reached at the host of its links.
  static pageOf({address, http_address: bound}) {
    const [page, link] = [bound, address].map(each => each && URL.parse(`${location.protocol}//${each}`));
    if (!page) return null;
    const isLoopback = ({hostname}) => /^(localhost|127\.[\d.]+|\[::1\])$/.test(hostname), isElsewhere = link && !isLoopback(link);
    if (['0.0.0.0', '[::]'].includes(page.hostname)) page.hostname = isElsewhere ? link.hostname : location.hostname;
    else if (isElsewhere && isLoopback(page)) return {url: page.origin, onlyAt: link.hostname};
    return {url: page.origin};
  }

  /// Returns links to the other members' pages, or what to do without any.
  waysOn() {
    const ways = [...this.others].flatMap(([id, member]) => {
      const page = LiveView.pageOf(member);
      if (!page) return [];
      return [', ', page.onlyAt ? `node ${id} at ${page.url}, only on ${page.onlyAt} itself`
                                : Object.assign(element('a', '', `node ${id} at ${page.url}`), {href: page.url})];
    });
    if (ways.length) return ['Try another node\'s page: ', ...ways.slice(1)];
    return this.others.size || !this.repliedAt ? ['No other node\'s page is known. Run troupe status with another node\'s address.'] : [];
  }

  showSilence(cause) {
    const age = this.repliedAt && ` Below is its last reply, from ${this.repliedAt.toLocaleTimeString()}.`;
    refresh($('silent'), [element('b', '', this.name + ' does not reply with its status.'),
                          element('span', '', `${cause}${age ?? ''} This page keeps trying.`),
                          element('span', 'pages', ...this.waysOn())]);
    $('silent').hidden = false;
    document.body.classList.add('stale');
    document.title = 'No reply \u00b7 Troupe';
    this.samples = [];
  }

  show(status) {
    const now = {time: performance.now(), status}, previous = this.samples.at(-1);
    this.samples.push(now);
    while (this.samples.length > 2 && this.samples[1].time <= now.time - LiveView.RATE_MS) this.samples.shift();
    this.name = 'Node ' + status.id;
    this.repliedAt = new Date();
    this.others = new Map(status.cluster.filter(row => row.id !== status.id)
        .map(row => [row.id, row.term === null && this.others.get(row.id) || row]));
    $('silent').hidden = true;
    document.body.classList.remove('stale');
    const count = status.problems.length;
    document.title = `${count ? `(${count}) ` : ''}Node ${status.id} \u00b7 Troupe`;
    refresh($('subtitle'), [new Text(`the cluster as node ${status.id} sees it`)]);
    this.showProblems(status.problems);
    this.showNodes(status);
    this.logRows = status.cluster.map(row => ({...row, start: row.log_start, isGone: !row.reachable}));
    this.logs.show(this.logRows);
    this.showMembers(status.cluster);
    const ago = ms => (ms < 120e3 ? (ms / 1e3).toFixed(1) + ' s' : Math.floor(ms / 60e3) + ' min') + ' ago';
    refresh($('event-list'), (status.events ?? []).map(({age_ms, text}) => eventItem(ago(age_ms), text)).reverse());
    this.showGroups(status.shards);
    this.showPlots(now);
    if (previous) this.launchDots(previous, now);
  }

  showProblems(problems) {
    const items = problems.map(({code, text, remedy}) => {
      const item = element('li', 'alarm', element('b', '', text), element('span', '', remedy));
      item.dataset.code = code;
      return item;
    });
    refresh($('problems'), items.length ? items : [element('li', '', '\u2713 No problems.')]);
  }

  static rowOf(status, id) {
    return status.cluster.find(row => row.id === id);
  }

  static sent(from, to) {
    return status => LiveView.rowOf(status, from)?.sent?.[to]?.messages;
  }

  /// Returns how much a counter grew between two samples, or null if it is unknown or was reset.
  static growth(read, before, after) {
    const grown = (read(after.status) ?? NaN) - (read(before.status) ?? NaN);
    return before !== after && grown >= 0 ? grown : null;
  }

  /// Returns a counter's recent growth per second, or null.
  rate(read) {
    const first = this.samples[0], last = this.samples.at(-1), grown = LiveView.growth(read, first, last);
    return grown === null ? null : grown * 1000 / (last.time - first.time);
  }

  static roleOf(row) {
    return row.reachable ? row.role : 'unreachable';
  }

  showNodes(status) {
    const trouble = id => status.problems.find(({node, code}) => node === id && code !== 'unreachable')?.code.replaceAll('_', ' ');
    this.map.show(status.cluster.map(row => ({id: row.id, role: LiveView.roleOf(row), term: row.term, trouble: trouble(row.id)})),
                  (from, to) => {
                    const rate = this.rate(LiveView.sent(from, to)), receiver = LiveView.rowOf(status, to);
                    const isBusy = status.cluster.length <= 3 || LiveView.rowOf(status, from).role === 'leader';
                    const isDown = receiver.receives_from?.includes(from) === false || (from === status.id && !receiver.reachable);
                    return {isDown, isUnknown: !isDown && !receiver.reachable,
                            label: rate && isBusy ? rounded(Math.max(1, Math.round(rate))) : ''};
                  });
  }

  showMembers(rows) {
    const {spanInWords, bytesInWords, known} = LiveView;
    const columns = {
      address: row => known(row.address, String),
      role: LiveView.roleOf,
      term: row => known(row.term, String),
      release: row => known(row.release, String),
      lag: row => known(row.lag, String),
      'last contact': row => known(row.last_contact_ms, span => spanInWords(span * 1000)),
      'disk room': row => row.disk_full ? (row.disk_full_cause ?? 'full').replace('no_space', 'full').replace('_', ' ') : known(row.disk_free_bytes, bytesInWords),
      'sync time': row => known(row.sync_us, spanInWords),
      'clock offset': row => known(row.clock_offset_ms, span => spanInWords(span * 1000)),
      data: row => known(row.memory?.data_bytes, bytesInWords),
      limit: row => known(row.memory?.limit_bytes, bytes => bytes ? bytesInWords(bytes) : 'none'),
      resident: row => known(row.memory?.resident_bytes, bytesInWords),
      keys: row => known(row.memory?.keys, String),
      evicted: row => known(row.memory?.evicted_keys, String),
    };
    refresh($('member-table'), [
      element('thead', '', element('tr', '', ...['node', ...Object.keys(columns)].map(name => element('th', '', name)))),
      element('tbody', '', ...rows.map(row => element('tr', '', element('th', '', row.id),
                                                      ...Object.values(columns).map(read => element('td', '', read(row)))))),
    ]);
  }

  /// Returns a reader of a counter of the group's leader. Another term may have another leader, with other counts.
  static counterOf({id, term}, name) {
    return status => status.shards?.groups.find(group => group.id === id && group.term === term)?.[name];
  }

  /// `shards` is undefined unless the cluster is sharded.
  showGroups(shards) {
    $('groups').hidden = !shards;
    if (!shards) return;
    const {known} = LiveView;
    const grown = (group, name) => LiveView.growth(LiveView.counterOf(group, name), this.samples[0], this.samples.at(-1));
    const perSecond = name => group => known(this.rate(LiveView.counterOf(group, name)), rounded);
    const columns = {
      nodes: group => group.members.join(', '),
      leader: group => group.leader ?? 'none',
      shards: group => group.shards,
      wanted: group => group.wanted,
      which: group => group.ranges || (group.joined ? '\u2013' : 'replaced'),
      keys: group => known(group.keys, rounded),
      size: group => known(group.bytes, LiveView.bytesInWords),
      'commands/s': perSecond('commands'),
      'queries/s': perSecond('queries'),
      'commit latency': group => known(grown(group, 'commit_count') ? grown(group, 'commit_sum_us') / grown(group, 'commit_count') : null,
                                       LiveView.spanInWords),
      lag: group => known(group.lag, String),
      'leader changes': group => known(group.leader_changes, String),
    };
    refresh($('group-table'), [
      element('thead', '', element('tr', '', ...['group', ...Object.keys(columns)].map(name => element('th', '', name)))),
      element('tbody', '', ...shards.groups.map(group => element('tr', '', element('th', '', group.id),
                                                                 ...Object.values(columns).map(read => element('td', '', read(group)))))),
    ]);
    const moves = shards.moves.map(({shard, from, to}) => `shard ${shard}: group ${from} \u2192 ${to}`).join('; ');
    refresh($('moves'), [new Text((shards.down ? `${shards.down} of ${shards.count} shards are down. ` : '')
                                  + (shards.to_move ? `${shards.to_move} shards left to move. ${moves}` : 'No shard is moving.')
                                  + ' The logs and roles above are those of group 0, which holds the shard map.')]);
  }

  showPlots(now) {
    // Only a leader's commit counters grow. A node that restarts reports commit index 0, which the rate must not count.
    const grown = name => now.status.cluster.reduce((sum, {id}) =>
        sum + LiveView.growth(status => LiveView.rowOf(status, id)?.[name], this.samples[0], now), 0);
    const commits = grown('commit_count');
    this.plots.commands.add(now.time, this.rate(status => status.traffic.commands));
    const entries = [status => Math.max(...status.cluster.map(row => row.commit)) || null,
                     ...(now.status.shards?.groups ?? []).map(group => LiveView.counterOf(group, 'commit'))]
        .map(read => this.rate(read)).filter(rate => rate !== null);
    this.plots.entries.add(now.time, entries.length ? entries.reduce((sum, rate) => sum + rate) : null);
    this.plots.latency.add(now.time, commits > 0 ? grown('commit_sum_us') / commits : null);
  }

  /// Starts dots for the messages that were sent between two samples. Their number grows with the logarithm.
  launchDots(before, now) {
    this.dots = this.dots.filter(dot => dot.start > now.time - LiveView.FLIGHT_MS);
    for (const from of now.status.cluster)
      for (const to of now.status.cluster) {
        const sent = LiveView.growth(LiveView.sent(from.id, to.id), before, now) ?? 0;
        const count = Math.min(LiveView.MOST_DOTS, Math.ceil(Math.log2(1 + sent) / 2));
        const reach = to.receives_from?.includes(from.id) === false ? 0.7 : 1;
        for (let i = 0; i < count; ++i)
          this.dots.push({from: from.id, to: to.id, term: from.term, isReply: from.role !== 'leader', reach,
                          start: now.time + LiveView.POLL_MS * i / count});
      }
  }

  animate() {
    const now = performance.now();
    this.map.showMessages(this.dots.map(dot => ({...dot, progress: (now - dot.start) / LiveView.FLIGHT_MS}))
                                   .filter(dot => dot.progress >= 0 && dot.progress <= dot.reach));
    requestAnimationFrame(() => this.animate());
  }
}
