// Helpers of both views. Text from outside enters the page only as text nodes.
'use strict';
const $ = id => document.getElementById(id);

/// Makes an HTML element. Children are elements, or strings that stay text.
function element(tag, className, ...children) {
  const made = document.createElement(tag);
  if (className) made.className = className;
  made.append(...children);
  return made;
}

/// Makes an SVG element.
function shape(tag, attributes, ...children) {
  const made = document.createElementNS($('cluster').namespaceURI, tag);
  for (const [name, value] of Object.entries(attributes)) made.setAttribute(name, value);
  made.append(...children);
  return made;
}

/// Replaces only the children that differ, so that a selection of text survives a refresh.
function refresh(parent, children) {
  children.forEach((child, i) => {
    const old = parent.childNodes[i];
    if (!old) parent.append(child);
    else if (old.isEqualNode(child)) return;
    else if (old.firstChild && old.cloneNode().isEqualNode(child.cloneNode())) refresh(old, [...child.childNodes]);
    else old.replaceWith(child);
  });
  while (parent.childNodes.length > children.length) parent.lastChild.remove();
}

/// Returns an item for a list of events.
const eventItem = (time, words) => element('li', '', element('time', '', time), element('span', '', words));

/// Returns a term's hue. Red is kept for what is wrong.
const termHue = term => Math.round(25 + (185 + term * 137.508) % 310);

function inTermColour(made, term) {
  if (term) made.style.setProperty('--hue', termHue(term));
  return made;
}

/// Returns how many items at the front of `list` satisfy `isBefore`, by bisection.
function countBefore(list, isBefore) {
  let low = 0, high = list.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (isBefore(list[middle])) low = middle + 1; else high = middle;
  }
  return low;
}

/// Returns a number with at most three significant digits: 0.25, 12.5, 48.1k.
function rounded(number) {
  const short = Number(number.toPrecision(3));
  return short >= 1e6 ? short / 1e6 + 'M' : short >= 1e3 ? short / 1e3 + 'k' : String(short);
}
