// A notice at the bottom of the page about the last action. Screen readers announce it.
import { fill, h } from './dom.js';

let timer = 0;

export function say(...parts) {
  const notice = document.getElementById('notice');
  clearTimeout(timer);
  fill(notice, h('p', parts));
  timer = setTimeout(() => fill(notice), 8000);
}
