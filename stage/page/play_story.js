// The words of `troupe play`: the menu, the note, the events, the client's requests and the code.
'use strict';

class StoryView {
  static say(target, words) {
    refresh(target, [new Text(words)]);
  }

  static show(play, {harm, requests}) {
    const {run, index, lesson} = play, {lastNote} = run.frames[index], {say} = StoryView;
    const about = lesson.about.split('\n').slice(1).join(' '), isOutdated = Boolean(lastNote) && index >= play.ownFrom;
    refresh($('lesson'), run.lessons.map(each => new Option(each.about.split('\n')[0] || each.name, each.name)));
    if (play.waiting === 1) $('lesson').selectedIndex = run.lesson;
    $('bug').hidden = !lesson.bug;
    $('bug').setAttribute('aria-checked', run.hasBug);
    $('state').classList.toggle('with-bug', run.hasBug);
    say($('about'), lastNote ? about : '');
    say($('note'), (isOutdated ? 'You have taken over: see the events. The last note was: ' : '') + (lastNote ?? about));
    $('note').classList.toggle('word', isOutdated);
    $('harm').hidden = !harm;
    say($('harm'), harm?.words ?? '');
    say($('hint'), StoryView.hintFor(play));
    refresh($('requests'), requests.map(({node, words, result}) =>
        element('span', '', `Client at node ${node}: ${words} \u2192 `, element('b', '', result))).reverse());
    StoryView.showEvents(run.captions, index, harm);
    StoryView.showCode(lesson, run.hasBug);
  }

  static hintFor({run, isAtEnd, lesson}) {
    if (!isAtEnd) return 'Press play to go on.' + (run.isRecording ? ' This is a recording.' : ' If you act here, the run goes your way instead.');
    const next = lesson.bug ? ` Now try it ${run.hasBug ? 'without' : 'with'} the bug.` : '';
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

  static showCode({code}, hasBug) {
    $('code').hidden = !code;
    const [heading, ...lines] = code.trimEnd().split('\n'), [path, condition] = heading.split(' ');
    refresh($('code').querySelector('pre'), lines.map(line => element(line.includes(condition) ? 'mark' : 'span', '', line)));
    StoryView.say($('code').querySelector('p'), `From ${path}. In this run, ${condition} is ${hasBug}.`);
  }
}
