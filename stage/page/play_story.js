// The words of `troupe play`: the menu, the note, the events, the client's requests and the code.
'use strict';

class StoryView {
  static say(target, words) {
    refresh(target, [new Text(words)]);
  }

  static titleOf(lesson) {
    return lesson.about.split('\n')[0] || lesson.name;
  }

  static showKept({kept, lessons}) {
    $('kept').hidden = !kept.length;
    refresh($('kept'), [new Option('\u21a9 Back to your run', ''), ...kept.map(({run, lesson, actions, last}) => new Option(
        `${StoryView.titleOf(lessons[lesson])}: ${actions > 1 ? actions + ' actions, the last is ' : ''}${PlayRun.actionInWords(last)}`, run))]);
    $('kept').selectedIndex = 0;
  }

  static show(play, {harm, requests}) {
    const {run, index, lesson} = play, {noteAt} = run.frames[index], {say, titleOf} = StoryView;
    const about = lesson.about.split('\n').slice(1).join(' '), isOutdated = Boolean(run.outdatedNote) && noteAt === run.notes.at(-1);
    const lastNote = isOutdated ? run.outdatedNote : run.frames[noteAt]?.note;
    refresh($('lesson'), run.lessons.map(each => new Option(titleOf(each), each.name)));
    StoryView.showKept(run);
    if (play.waiting === 1) $('lesson').selectedIndex = run.lesson;
    $('bug').hidden = !lesson.bug;
    $('bug').setAttribute('aria-checked', run.hasBug);
    $('state').classList.toggle('with-bug', run.hasBug);
    say($('about'), lastNote ? about : '');
    say($('note'), lastNote ?? about);
    $('note').classList.toggle('word', isOutdated);
    $('harm').hidden = !harm;
    say($('harm'), harm?.words ?? '');
    say($('hint'), StoryView.hintFor(play) + (run.kept.length && !run.isOwn ? ' Your own run is kept: see "Back to your run".' : ''));
    refresh($('requests'), requests.map(({node, words, result}) =>
        element('span', '', `Client at node ${node}: ${words} \u2192 `, element('b', '', result))).reverse());
    StoryView.showEvents(run.captions, index, harm);
    StoryView.showCode(lesson, run.hasBug);
  }

  static hintFor({run, isAtEnd, lesson}) {
    if (!isAtEnd) return 'Press play to go on.' + (run.isRecording ? ' This is a recording.' : ' If you act here, the run goes your way instead.');
    const next = lesson.bug && !run.isOwn ? ` Now try it ${run.hasBug ? 'without' : 'with'} the bug.` : '';
    return (run.isRecording ? 'The recording ends here.' : 'Your turn: this is the running cluster.') + next
      + (run.isRecording && !run.hasBug ? ' To act yourself, run troupe play.' : '');
  }

  static showEvents(captions, frame, harm) {
    const count = countBefore(captions, each => each.index <= frame), shown = captions.slice(Math.max(0, count - 100), count).reverse();
    const newest = shown.find(each => each.words !== harm?.words);
    refresh($('newest'), newest ? [element('time', 'word', PlayRun.timeInWords(newest.t)), new Text(' ' + newest.words)] : []);
    refresh($('event-list'), shown.map(({index, t, words}) => {
      const item = eventItem(PlayRun.timeInWords(t), words);
      item.classList.toggle('present', index === shown[0].index);
      return item;
    }));
  }

  /// Returns the first faulty line, and the one behind the last.
  /// An `if` that only holds with the bug is its switch, and the body is the fault. Elsewhere the bug changes its own line.
  static faultIn(lines, condition) {
    const at = lines.findIndex(line => line.includes(condition)), depth = line => line.search(/\S/);
    if (!/^ *if \(TROUPE_MUTANT\(\w+\)(\)| &&)/.test(lines[at])) return [at, at + 1];
    return [at + 1, lines.findIndex((line, i) => i > at && depth(line) <= depth(lines[at]))];
  }

  static showCode({code}, hasBug) {
    $('code').hidden = !code;
    const [heading, ...lines] = code.trimEnd().split('\n'), [path, condition] = heading.split(' ');
    const [first, end] = StoryView.faultIn(lines, condition);
    refresh($('code').querySelector('pre'), lines.map((line, i) => element(i >= first && i < end ? 'mark' : 'span', '', line)));
    StoryView.say($('code').querySelector('p'), `From ${path}. The mistake is marked. In this run, ${condition} is ${hasBug}`
                                                + (hasBug ? '.' : ', so the code is right.'));
  }
}
